package client

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// These tests move a client whose backend allows one connection per user.

const (
	storyBegins = "connecting, open ws://b/, "
	switches    = "closed 1012, open ws://b/"
	reconnects  = "closed 1012, waiting 250ms after 1012, connecting, open ws://b/"
)

// inTurn returns a world whose host b serves each connection with the next of peers, and later ones as an echo server.
func inTurn(t *testing.T, peers ...func(*peer)) *world {
	w := newWorld(t)
	var came atomic.Int32
	w.host("b", func(p *peer) {
		if n := int(came.Add(1)); n <= len(peers) {
			peers[n-1](p)
		} else {
			echoServer(p)
		}
	})
	return w
}

// closesAfter plays a backend that responds to nothing, and closes its connection after delay.
func closesAfter(delay time.Duration, code wsproto.Code) func(*peer) {
	return func(p *peer) {
		p.accept()
		p.closeLater(delay, code)
	}
}

// asksAndClosesAfter is closesAfter on a member that drains.
func asksAndClosesAfter(delay time.Duration, code wsproto.Code) func(*peer) {
	return func(p *peer) {
		p.accept()
		p.ask()
		p.closeLater(delay, code)
	}
}

// closeLater reads until the client's Close frame, and sends its own after delay.
func (p *peer) closeLater(delay time.Duration, code wsproto.Code) {
	timer := time.AfterFunc(delay, func() { p.close(code, "") })
	defer timer.Stop()
	for {
		if op, _, ok := p.next(); !ok || op == wsproto.OpClose {
			return
		}
	}
}

func asksAndEchoes(p *peer) {
	p.accept()
	p.ask()
	p.echo()
}

func TestClientGoesOnWhenOldConnectionIsClosed(t *testing.T) {
	for name, c := range map[string]struct {
		sends     bool
		after     time.Duration
		wantMoved bool
	}{
		"idle, during the probation": {false, 200 * time.Millisecond, true},
		"busy, at once":              {true, time.Millisecond, false},
		"busy, during the probation": {true, 200 * time.Millisecond, false},
		"busy, after the switch":     {true, restWithin + 2*moveCheck, true},
	} {
		for _, code := range []wsproto.Code{wsproto.CodeNormal, wsproto.CodePolicyViolation, 4000} {
			t.Run(fmt.Sprint(name, "/", int(code)), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := inTurn(t, asksAndClosesAfter(c.after, code))
					var moved atomic.Bool
					r := launch(t, w, w.options(), "ws://b/", func(_ *run, s State) { moved.Store(s.Moved) })
					synctest.Wait()
					if c.sends {
						_ = r.Send(t.Context(), Text("request"))
					}
					time.Sleep(time.Minute)
					_ = r.Send(t.Context(), Text("alive"))
					synctest.Wait()
					if got, want := r.story(), storyBegins+switches+", message alive"; got != want || moved.Load() != c.wantMoved {
						t.Errorf("moved %v, want %v\ngot  %s\nwant %s", moved.Load(), c.wantMoved, got, want)
					}
					r.end()
				})
			})
		}
	}
}

func TestClientReconnectsWhenMoveLeavesNoConnection(t *testing.T) {
	const soon, late = 100 * time.Millisecond, time.Second
	for name, c := range map[string]struct {
		peers []func(*peer)
		want  string
	}{
		"old one closed before the new one is open": {
			[]func(*peer){asksAndClosesAfter(soon, 4000), func(p *peer) { p.next() }},
			reconnects,
		},
		"old one closed after the new one has failed": {
			[]func(*peer){asksAndClosesAfter(soon, 4000), closesAfter(0, wsproto.CodeInternalError)},
			reconnects,
		},
		"both closed": {
			[]func(*peer){asksAndClosesAfter(late, 4000), closesAfter(0, 4409)},
			reconnects,
		},
		"new one closed after the switch": {
			[]func(*peer){asksAndEchoes, closesAfter(late, 4409)},
			switches + ", " + reconnects,
		},
		"and the next handshake refused": {
			[]func(*peer){asksAndEchoes, closesAfter(late, 4409), func(p *peer) { p.status("409 Conflict") }},
			switches + ", closed 1012, waiting 250ms after 1012, connecting, waiting 500ms after 1006, connecting, open ws://b/",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got, want := storyAfter(t, inTurn(t, c.peers...), time.Minute), storyBegins+c.want; got != want {
					t.Errorf("got  %s\nwant %s", got, want)
				}
			})
		})
	}
}

func TestCloseIsFinalOnceMoveHasSettled(t *testing.T) {
	bans := closesAfter(time.Second, 4403)
	for name, peers := range map[string][]func(*peer){
		"late close":     {asksAndEchoes, closesAfter(probation+settleTime+moveCheck, 4403)},
		"repeated close": {asksAndEchoes, bans, bans, bans},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := storyAfter(t, inTurn(t, peers...), time.Minute); !strings.HasSuffix(got, "final 4403") {
					t.Errorf("got %s, want a final close", got)
				}
			})
		})
	}
}

func TestApplicationsCloseIsFinalDuringMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := inTurn(t, asksAndEchoes)
		conns := make(chan *Conn, 2)
		r := launch(t, w, w.options(), "ws://b/", func(_ *run, s State) {
			if s.Phase == Open {
				conns <- s.Conn
			}
		})
		time.Sleep(probation / 2)
		_ = (<-conns).Close(4000, "")
		<-r.err
		if got, want := r.story(), storyBegins+"final 4000"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}
