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
			f.monitor(f.last())
		}
	})
}

func (f *fleet) monitor(m *member) {
	conn, _, _, err := ws.Dialer{Timeout: plainTimeout}.Dial(context.Background(), f.url(m.domain()))
	if err != nil {
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(plainTimeout))
	if wsutil.WriteClientText(conn, []byte(monitorName)) == nil {
		_, _ = wsutil.ReadServerText(conn)
		_ = wsutil.WriteClientMessage(conn, ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))
	}
}
