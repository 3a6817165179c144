//go:build linux

package timers

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// A WebSocket client closes when the inner gateway has acknowledged its message. The TCP backend never closes.
func TestCloseBehindATunnelWaitsForTheBackend(t *testing.T) {
	const ownCode, silence = ws.StatusCode(4000), 12 * time.Second
	for name, tt := range map[string]struct {
		backend string // none: the inner service is an echo
		outage  time.Duration
		drains  bool // the inner gateway does, during the outage
		want    ws.StatusCode
		within  time.Duration
	}{
		"an echo service":        {want: ownCode, within: 50 * time.Millisecond},
		"a working backend":      {backend: "tcp://ledger.test:80", want: ownCode, within: 50 * time.Millisecond},
		"a short outage":         {backend: "tcp://ledger.test:80", outage: 2 * time.Second, want: ownCode, within: 4 * time.Second},
		"an outage, and a drain": {backend: "tcp://ledger.test:80", outage: 2 * time.Second, drains: true, want: ownCode, within: 20 * time.Second},
		"a vanished backend":     {backend: "tcp://ledger.test:80", outage: time.Hour, want: ws.StatusAbnormalClosure, within: silence},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				r.listen("ledger", echoWithoutClosing)
				outer := r.start("outer", byReverse("{ip}").outward("ws://{ip}/echo", officeLedger))
				inner := r.start("inner", silenceTimeout()+byReverse(outer.ip).inward(officeLedger, tt.backend))
				r.awaitTunnel(outer)
				s := r.open("ws://" + outer.ip + "/echo")
				if tt.outage > 0 {
					defer time.AfterFunc(tt.outage, r.block(nil, r.Host("ledger"))).Stop()
				}
				r.must(wsutil.WriteClientBinary(s, []byte("last")))
				time.Sleep(500 * time.Millisecond)
				began := time.Now()
				r.must(wsutil.WriteClientMessage(s, ws.OpClose, ws.NewCloseFrameBody(ownCode, "")))
				if tt.drains {
					time.Sleep(100 * time.Millisecond)
					inner.mustRun("drain --force --deadline 20s")
				}
				if got := s.awaitEnd(began.Add(patience)); got != tt.want || time.Since(began) > tt.within {
					r.errorf("got %d after %v, want %d within %v", got, time.Since(began), tt.want, tt.within)
				}
			})
		})
	}
}

func echoWithoutClosing(l net.Listener) {
	for c, err := l.Accept(); err == nil; c, err = l.Accept() {
		defer c.Close()
		go io.Copy(c, c)
	}
}
