//go:build linux

package fleets

import (
	"context"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

const (
	monitorName     = "monitor"
	monitorInterval = time.Second
)

// startMonitor checks the last member at its own URL until the end.
func (f *fleet) startMonitor() {
	if !f.Is("illness", "monitored") {
		return
	}
	f.w.Host(monitorName).Start(monitorName, func() {
		for ; !f.isOver(); time.Sleep(monitorInterval) {
			f.sendOneMessage(f.last(), monitorName)
		}
	})
}

// sendOneMessage opens a WebSocket at the own URL of m, and closes it after the response.
func (f *fleet) sendOneMessage(m *member, message string) {
	conn, _, _, err := ws.Dialer{Timeout: plainTimeout}.Dial(context.Background(), f.url(m.domain()))
	if err != nil {
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(plainTimeout))
	if wsutil.WriteClientText(conn, []byte(message)) == nil {
		_, _ = wsutil.ReadServerText(conn)
		_ = wsutil.WriteClientMessage(conn, ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))
	}
}
