package proxy

import (
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// Every connection to a TLS back end goes through what puts TLS over it, whatever
// opens it.
func TestTargetOverTLS(t *testing.T) {
	tls := &dialer.Path{TLS: new(dialer.TLS)}
	for _, tt := range []struct {
		name string
		o    Options
		want int
	}{
		{"immediate", Options{Targets: []Target{{Addrs: addrs(backEnd), Path: tls}}}, 1},
		{"prepared", Options{Strategy: mode.Prepared, Prepared: 2, Targets: []Target{{Addrs: addrs(backEnd), Path: tls}}}, 3},
		{"WebSocket", Options{Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: backEnd, Target: "/"}, Path: tls}}}, 1},
	} {
		r := newRig(t, tt.o)
		r.s.Start()
		r.l.Settle()
		for _, c := range r.l.Dials {
			c.Connect()
		}
		r.open("")
		over := 0
		for _, c := range r.l.Dials {
			if c.Dialed.Path == session.Path(tls) {
				over++
			}
		}
		if over != tt.want || len(r.l.Dials) != tt.want {
			t.Errorf("%s: %d of %d connections over TLS, want %d", tt.name, over, len(r.l.Dials), tt.want)
		}
	}
}
