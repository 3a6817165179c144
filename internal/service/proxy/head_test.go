package proxy

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// Every connection for a client begins with the head that is the client's.
func TestHead(t *testing.T) {
	head := func(_ netip.AddrPort, o *session.Open) []byte {
		if o.Principal == "" {
			return nil
		}
		return []byte("<" + o.Principal + ">")
	}
	for _, target := range []Target{{Addrs: addrs(backEnd)}, {Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: backEnd, Target: "/"}}} {
		for _, strategy := range []Strategy{Immediate, Deferred} {
			r := newRig(t, Options{Head: head, Strategy: strategy, Targets: []Target{target, target}})
			for i, user := range []string{"joe", "ann"} {
				c := r.openFor(&session.Open{Principal: user})
				c.text("hi")
				r.last(2*i + 1).Refuse()
				far := r.last(2*i + 2)
				if far.Connect(); !strings.HasPrefix(far.Text(), "<"+user+">") || target.WebSocket == nil && far.Text() != "<"+user+">hi" {
					t.Errorf("strategy %d: connection begins with %q", strategy, far.Text())
				}
			}
			ch := &recorder{w: r.w}
			if r.s.Open(ch, &session.Open{}) != nil || len(ch.closes) != 1 || ch.closes[0] != wsproto.CodePolicyViolation {
				t.Errorf("a client without a head: closed with %v", ch.closes)
			}
			r.last(4)
		}
	}
}
