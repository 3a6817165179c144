package proxy

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// Every connection for a client begins with the head that is the client's.
func TestHead(t *testing.T) {
	head := func(_ netip.AddrPort, o *session.Request) []byte {
		if o.Principal == "" {
			return nil
		}
		return []byte("<" + o.Principal + ">")
	}
	for _, target := range []Target{{Addrs: addrs(backEnd)}, {Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: backEnd, Target: "/"}}} {
		for _, strategy := range []mode.Strategy{mode.Immediate, mode.Deferred} {
			r := newRig(t, Options{Preamble: head, Strategy: strategy, Targets: []Target{target, target}})
			for i, user := range []string{"joe", "ann"} {
				c := r.openFor(&session.Request{Principal: user})
				c.text("hi")
				r.last(2*i + 1).Refuse()
				far := r.last(2*i + 2)
				if far.Connect(); !strings.HasPrefix(far.Text(), "<"+user+">") || target.WebSocket == nil && far.Text() != "<"+user+">hi" {
					t.Errorf("strategy %d: connection begins with %q", strategy, far.Text())
				}
			}
			ch := &recorder{Stub: sessiontest.NewStub(r.w), w: r.w}
			if r.s.Open(ch, &session.Request{}) != nil || len(ch.closes) != 1 || ch.closes[0] != wsproto.CodePolicyViolation {
				t.Errorf("a client without a head: closed with %v", ch.closes)
			}
			r.last(4)
		}
	}
}

func addressHead(client netip.AddrPort, _ *session.Request) []byte {
	return []byte("<" + client.String() + ">")
}

// A client that dials after a reload sends a head only if the new configuration has one.
func TestReloadTogglesHead(t *testing.T) {
	adopts := func(r *crew, c *client) {
		old := r.s
		r.o.State = old.State
		r.s = New(r.o)
		r.s.Activate()
		r.s.Start()
		c.recv = r.s.Adopt(c.recorder, c.recv)
		old.Stop()
	}
	for name, reload := range map[string]func(*crew, *client){"Adopt": adopts, "Continue": (*crew).reloads} {
		for _, strategy := range []mode.Strategy{mode.Immediate, mode.Deferred} {
			for _, enable := range []bool{true, false} {
				synctest.Test(t, func(t *testing.T) {
					o, want := Options{Handover: mode.OnRestart, Strategy: strategy}, "<127.0.0.9:5000>GET "
					if !enable {
						o.Preamble, want = addressHead, "GET "
					}
					r := newCrew(t, 2, o)
					c := r.open("")
					r.pass(20 * time.Millisecond)
					if r.o.Preamble = nil; enable {
						r.o.Preamble = addressHead
					}
					reload(r, c)
					if strategy == mode.Deferred {
						c.text("hello")
					} else {
						leaves(r.now(), wsproto.CodeServiceRestart, "")
					}
					synctest.Wait()
					r.l.Settle()
					far := r.now()
					if far.Connect(); !strings.HasPrefix(far.Text(), want) {
						t.Errorf("%s, strategy %d: the connection begins with %.24q, want %q", name, strategy, far.Text(), want)
					}
				})
			}
		}
	}
}

// The address of a client that has left is not saved, but its backend expects a head all the same.
func TestReloadEnablesHeadForDepartedClient(t *testing.T) {
	r := newRig(t, Options{})
	c := r.open("")
	c.text("bye")
	c.ends(wsproto.CodeNormal)
	r, _ = r.reload(Options{Preamble: addressHead})
	far := r.last(1)
	if far.Connect(); far.Text() != "<0.0.0.0:0>bye" {
		t.Errorf("the backend got %q", far.Text())
	}
}

func TestReloadClosesClientWithoutHead(t *testing.T) {
	o := Options{Strategy: mode.Deferred, Preamble: func(netip.AddrPort, *session.Request) []byte { return nil }}
	r := newRig(t, Options{Strategy: mode.Deferred})
	adopted, continued := r.open(""), r.open("")
	New(o).Adopt(adopted.recorder, adopted.recv)
	adopted.closedWith(t, wsproto.CodePolicyViolation)
	r.reload(o, continued)
	continued.closedWith(t, wsproto.CodePolicyViolation)
}
