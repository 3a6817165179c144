package proxy

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// A tunnelLoop dials connections that want to know for whom they are.
type tunnelLoop struct {
	*loop
	told []string
}

func (l *tunnelLoop) Dial(to session.DialInfo, open func(session.Transport) session.Handler) {
	if to.Client.IsValid() {
		l.told = append(l.told, to.Client.String())
	}
	l.loop.Dial(to, open)
}

func tunnelRig(t *testing.T, o Options) (*rig, *tunnelLoop) {
	r := newRig(t, o)
	l := &tunnelLoop{loop: r.l}
	r.w.Loop = l
	return r, l
}

// A tunnel is told who the client is, whatever it carries, and also when it is the second choice.
func TestTunnelIsToldTheClient(t *testing.T) {
	head := func(netip.AddrPort, *session.Request) []byte { return []byte("head") }
	for name, target := range map[string]Target{
		"bytes":     {},
		"WebSocket": {WebSocket: &session.Dialing{Host: "office", Target: "/"}},
		"emulated":  {WebSocket: &session.Dialing{Host: "office", Target: "/", Emulated: true}},
		"datagrams": {Path: &dialer.Path{Network: dialer.DatagramStream}},
	} {
		for _, o := range []Options{{}, {Strategy: mode.Deferred}, {Preamble: head}} {
			target.Addrs = addrs(backEnd)
			tunnel := target
			tunnel.Addrs, tunnel.Reversed = addrs("127.0.0.1:7000"), true
			o.Targets = []Target{target, tunnel}
			r, l := tunnelRig(t, o)
			r.open("").text("hi")
			r.last(1).Refuse()
			if r.last(2); !slices.Equal(l.told, []string{"127.0.0.9:5000"}) {
				t.Errorf("%s, strategy %d, head %v: told %q", name, o.Strategy, o.Preamble != nil, l.told)
			}
		}
	}
}

// So it is while the client waits for the backend's answer, and has no conversation yet.
func TestTunnelIsToldWhoAsks(t *testing.T) {
	r, l := tunnelRig(t, Options{Forwarding: Forwarding{Client: true}, Targets: []Target{
		{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "office", Target: "/"}, Reversed: true},
	}})
	r.s.ForwardHandshake(r.w, &session.Request{Client: &looptest.Conn{Remote: netip.MustParseAddrPort("192.0.2.1:5")}}, func(*session.HandshakeResponse) {})
	if !slices.Equal(l.told, []string{"192.0.2.1:5"}) {
		t.Errorf("told %q", l.told)
	}
}
