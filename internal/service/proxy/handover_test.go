package proxy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// A crew are backends that speak WebSocket, and what they have taken of one client together.
type crew struct {
	*rig
	o       Options
	kept    *looptest.Conn // that went on in a reload, until there is another
	down    []atomic.Bool
	seen    int    // dials that were looked at
	asked   string // the latest request
	header  string // more lines of the answer to it
	taken   []string
	partial string // of the message under way
}

func newCrew(t *testing.T, n int, o Options) *crew {
	c := &crew{down: make([]atomic.Bool, n)}
	ws := &session.Dialing{Host: "b", Target: "/chat"}
	for i := range n {
		o.Targets = append(o.Targets, Target{
			URI: "ws://b" + strconv.Itoa(i), Addrs: addrs("127.0.0.1:" + strconv.Itoa(i+1)), WebSocket: ws,
			Probe: func(context.Context, netip.AddrPort) error {
				if !c.down[i].Load() {
					return nil
				}
				return errors.New("down")
			},
		})
	}
	if o.Wait == 0 {
		o.Wait, o.ReplayBytes = 30*time.Second, 64<<10
	}
	c.rig, c.o = newRig(t, o), o
	c.s.Start()
	t.Cleanup(func() { c.s.Stop() })
	return c
}

// reloads has another process go on.
func (c *crew) reloads(client *client) {
	old, sent := c.s, ""
	if far := c.now(); far != nil {
		sent = far.Text() // the backend has yet to read it
	}
	next, p := c.rig.reload(c.o, client)
	old.Stop()
	if c.rig, c.seen, c.kept = next, 0, nil; len(p.Conns) > 0 {
		c.kept = p.Conns[0]
		more := c.kept.Text()
		c.kept.Out.Reset()
		c.kept.Out.WriteString(sent + more)
	}
}

// pass lets time pass, and answers those who come to a backend.
func (c *crew) pass(d time.Duration) {
	for end := time.Now().Add(d); ; time.Sleep(10 * time.Millisecond) {
		synctest.Wait()
		c.l.Advance(10 * time.Millisecond)
		for ; c.seen < len(c.l.Dials); c.seen++ {
			far := c.l.Dials[c.seen]
			if c.down[far.Remote.Port()-1].Load() {
				far.Refuse()
				continue
			}
			far.Connect()
			answer := strings.TrimSuffix(answerOf(c.t, far), "\r\n") + c.header + "\r\n"
			c.asked = far.Text()
			far.Out.Reset()
			far.Says(answer)
		}
		if !time.Now().Before(end) {
			return
		}
	}
}

// now is the latest connection, which the client has.
func (c *crew) now() *looptest.Conn {
	if len(c.l.Dials) == 0 {
		return c.kept
	}
	return c.l.Dials[len(c.l.Dials)-1]
}

// takes has the backend read so many messages of what it was sent, and gives the number that it has read.
func (c *crew) takes(far *looptest.Conn, most int) (n int) {
	var d wsproto.Decoder
	for p := slices.Clone(far.Out.Bytes()); len(p) > 0 && n < most; {
		var f wsproto.Frame
		used, ok, err := d.Next(p, &wsproto.Limits{MaxMessage: -1}, &f)
		if err != nil {
			c.t.Fatal(err)
		}
		if p = p[used:]; !ok {
			break
		}
		if f.Op.Control() {
			continue
		}
		if c.partial += string(f.Data); f.Last() {
			c.taken = append(c.taken, c.partial)
			c.partial = ""
			n++
		}
	}
	c.partial = ""
	return n
}

// leaves ends a connection in order.
func leaves(far *looptest.Conn, code wsproto.Code, reason string) {
	far.Says(string(wsproto.AppendClose(nil, code, []byte(reason))))
	far.Handler.Closed(nil)
}

// Whatever a client says arrives once and in order, however often its backends go and the gateway is reloaded.
func TestHandover(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(300) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			c := newCrew(t, 2, Options{Handover: mode.OnResume, Upstream: upstream.Options{Policy: upstream.LeastConnections}})
			client, sent := c.open(""), 0
			says := func() {
				text := fmt.Sprint(sent, strings.Repeat("x", r.IntN(40)))
				sent++
				op := wsproto.OpText
				for len(text) > 2 && r.IntN(3) == 0 {
					client.says(op, false, text[:2])
					text, op = text[2:], wsproto.OpContinuation
					if r.IntN(9) == 0 {
						c.pass(time.Duration(r.IntN(30)) * time.Millisecond)
					}
				}
				client.says(op, true, text)
			}
			for range 8 {
				c.pass(time.Duration(r.IntN(50)) * time.Millisecond)
				if r.IntN(4) == 0 {
					c.reloads(client) // while it may wait
				}
				for range r.IntN(9) {
					says()
				}
				c.pass(time.Second + 100*time.Millisecond)
				if r.IntN(4) == 0 {
					c.reloads(client)
				}
				far := c.now()
				for range r.IntN(5) {
					says()
				}
				n := c.takes(far, r.IntN(12))
				far.Out.Reset()
				leaves(far, wsproto.CodeServiceRestart, fmt.Sprintf("#%d state %d", n, n))
			}
			c.pass(3 * time.Second)
			if len(client.closes) > 0 {
				t.Fatalf("seed %d: closed with %v %q", seed, client.closes, client.reason)
			}
			c.takes(c.now(), 1000)
			for i, m := range c.taken {
				if text := strings.TrimRight(m, "x"); text != strconv.Itoa(i) {
					t.Fatalf("seed %d: message %d is %q of %q", seed, i, m, c.taken)
				}
			}
			if len(c.taken) != sent {
				t.Fatalf("seed %d: %d messages of %d arrived", seed, len(c.taken), sent)
			}
		})
	}
}

// A client that waits has its next backend soon after one listens again.
func TestClientsWaitForRestart(t *testing.T) {
	for down := 100 * time.Millisecond; down < 20*time.Second; down += 1700 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			c := newCrew(t, 2, Options{Handover: mode.OnResume})
			c.open("")
			for i := range 7 {
				c.pass(time.Second)
				at := c.now().Remote.Port() - 1
				c.down[at].Store(true)
				dials := len(c.l.Dials)
				leaves(c.now(), wsproto.CodeServiceRestart, "#0")
				if i%2 == 1 {
					c.down[1-at].Store(true)
				}
				c.pass(down)
				c.down[0].Store(false)
				c.down[1].Store(false)
				c.pass(1200 * time.Millisecond)
				if len(c.l.Dials) == dials {
					t.Fatalf("down for %v: the client waits for a back end that is back, after restart %d", down, i)
				}
			}
		})
	}
}

// What a backend says when it leaves decides whether its client stays.
func TestWhoSurvives(t *testing.T) {
	lost := func(far *looptest.Conn) { far.Handler.EOF(); far.Handler.Closed(nil) }
	closes := func(code wsproto.Code, reason string) func(*looptest.Conn) {
		return func(far *looptest.Conn) { leaves(far, code, reason) }
	}
	for _, c := range []struct {
		name             string
		ends             func(*looptest.Conn)
		resume, restarts bool
		anyEnd           bool
		token            string // that the next backend gets
	}{
		{"count and token", closes(1012, "#0 a b"), true, true, true, "a b"},
		{"count", closes(1012, "#0"), true, true, true, ""},
		{"words", closes(1012, "see you"), false, true, true, ""},
		{"goes away", closes(1001, ""), false, false, true, ""},
		{"lost", lost, false, false, true, ""},
		{"normal end", closes(1000, "#0 x"), false, false, false, ""},
		{"own code", closes(4000, "#0 x"), false, false, false, ""},
		{"broken", func(far *looptest.Conn) { far.Says("\xff\xff") }, false, false, false, ""},
		{"line break in the token", closes(1012, "#0 a\r\nHost: x"), false, false, false, ""},
	} {
		for how, stays := range map[mode.Handover]bool{mode.NoHandover: false, mode.OnResume: c.resume, mode.OnRestart: c.restarts, mode.OnAnyEnd: c.anyEnd} {
			synctest.Test(t, func(t *testing.T) {
				r := newCrew(t, 2, Options{Handover: how})
				client := r.open("")
				r.pass(2 * time.Second)
				c.ends(r.now())
				r.pass(20 * time.Millisecond)
				if stays != (len(client.closes) == 0) || stays != (len(r.l.Dials) == 2) {
					t.Fatalf("%s, handover %d: closed with %v, %d dials; want it to stay: %v", c.name, how, client.closes, len(r.l.Dials), stays)
				}
				if _, token, _ := strings.Cut(r.asked, "\r\nKz-Resume: "); stays && strings.TrimSpace(token) != c.token {
					t.Errorf("%s, handover %d: the next back end was asked %q", c.name, how, r.asked)
				}
			})
		}
	}
}

// A backend that writes no reason gives its token before.
func TestTokenOfHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 2, Options{Handover: mode.OnResume})
		r.header = "Kz-Resume: early\r\n"
		client := r.open("")
		r.pass(2 * time.Second)
		leaves(r.now(), wsproto.CodeServiceRestart, "")
		r.pass(20 * time.Millisecond)
		if len(client.closes) > 0 || !strings.Contains(r.asked, "\r\nKz-Resume: early\r\n") {
			t.Errorf("closed with %v, the next back end was asked %q", client.closes, r.asked)
		}
	})
}

// A client whose answer is half there cannot go on, nor one that all backends send on, nor one that waits for too long.
func TestWhoCannotGoOn(t *testing.T) {
	start := func(t *testing.T) (*crew, *client) {
		r := newCrew(t, 2, Options{Handover: mode.OnResume, Wait: 5 * time.Second})
		c := r.open("")
		r.pass(2 * time.Second)
		return r, c
	}
	for want, test := range map[HandoverResult]func(r *crew, c *client) wsproto.Code{
		notReplayable: func(r *crew, _ *client) wsproto.Code {
			r.now().Says("\x01\x02ha")
			leaves(r.now(), wsproto.CodeServiceRestart, "#0")
			return wsproto.CodeServiceRestart
		},
		tooManyHops: func(r *crew, _ *client) wsproto.Code {
			for range maxHops {
				dials := len(r.l.Dials)
				leaves(r.now(), wsproto.CodeServiceRestart, "#0")
				for range 200 {
					if r.pass(10 * time.Millisecond); len(r.l.Dials) > dials {
						break
					}
				}
			}
			return wsproto.CodeServiceRestart
		},
		timedOut: func(r *crew, c *client) wsproto.Code {
			r.down[0].Store(true)
			r.down[1].Store(true)
			leaves(r.now(), wsproto.CodeServiceRestart, "#0")
			r.pass(4 * time.Second)
			if len(c.closes) > 0 {
				t.Error("the client is closed too early")
			}
			r.pass(2 * time.Second)
			return wsproto.CodeTryAgainLater
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, c := start(t)
			code := test(r, c)
			if got := r.s.Handovers().Totals().Results; len(c.closes) != 1 || c.closes[0] != code || got[want] != 1 {
				t.Errorf("%v: closed with %v, want %v; counted %v", want, c.closes, code, got)
			}
		})
	}
}

// A message is forgotten after a while, a client that says nothing costs nothing.
func TestMessagesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 1, Options{Handover: mode.OnResume})
		c := r.open("")
		r.pass(time.Second)
		c.text("hello")
		p := c.recv.(*pair)
		if p.handover.Cap() == 0 {
			t.Fatal("it is not kept")
		}
		r.pass(3 * sweepInterval)
		if p.handover.Cap() != 0 || p.handover.Count() != 1 {
			t.Errorf("%d messages are still kept", p.handover.Count())
		}
	})
}

// The wait ends even if the client never queues, because each backend passes its probe while the other is being tried.
func TestWaitLimitsRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 2, Options{Handover: mode.OnRestart, Wait: 5 * time.Second})
		c := r.open("")
		r.pass(2 * time.Second)
		leaves(r.now(), wsproto.CodeServiceRestart, "")
		synctest.Wait()
		r.l.Settle()
		for attempt := range 3 {
			far := r.last(2 + attempt)
			far.Connect()
			time.Sleep(2 * time.Second)
			synctest.Wait()
			far.Says("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n")
			far.Handler.Closed(nil)
		}
		c.closedWith(t, wsproto.CodeTryAgainLater)
		r.last(4)
		if got := r.s.Handovers().Totals().Results; got[timedOut] != 1 {
			t.Errorf("counted %v, want one timeout", got)
		}
	})
}

// The wait of a deferred client begins with its first message.
func TestQuietDeferredClientWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 1, Options{Handover: mode.OnRestart, Strategy: mode.Deferred})
		c := r.open("")
		time.Sleep(2 * r.o.Wait)
		r.down[0].Store(true)
		c.text("hello")
		r.pass(time.Second)
		r.down[0].Store(false)
		r.pass(2 * time.Second)
		if len(c.closes) > 0 {
			t.Fatalf("closed with %v", c.closes)
		}
		if r.takes(r.now(), 1); !slices.Equal(r.taken, []string{"hello"}) {
			t.Errorf("the backend got %q", r.taken)
		}
	})
}

// A waiting client is paused rather than closed, even if MaxPending exceeds maxEarly.
func TestWaitingClientIsPausedAtMaxPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		message := strings.Repeat("x", 64<<10)
		r := newCrew(t, 1, Options{Handover: mode.OnResume, MaxPending: 2 * maxEarly, MaxMessage: len(message)})
		c := r.open("")
		r.pass(2 * time.Second)
		leaves(r.now(), wsproto.CodeServiceRestart, "#0")
		for range r.o.MaxPending / len(message) {
			c.text(message)
		}
		if len(c.closes) > 0 || !c.paused {
			t.Errorf("closed with %v, paused %v; want it open and paused", c.closes, c.paused)
		}
	})
}

// A half-delivered message from the backend does not prevent the replay for a client that has left.
func TestClientLeavesDuringBackendMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 2, Options{Handover: mode.OnResume})
		c := r.open("")
		r.pass(2 * time.Second)
		far := r.now()
		far.Says("\x01\x02he")
		c.text("last words")
		c.ends(wsproto.CodeNormal)
		far.Says("\x80\x03llo")
		leaves(far, wsproto.CodeServiceRestart, "#0")
		r.pass(20 * time.Millisecond)
		if r.takes(r.last(2), 2); !slices.Equal(r.taken, []string{"last words"}) {
			t.Errorf("the next backend got %q", r.taken)
		}
	})
}

// A handover that has timed out stays over when a reload interrupts the client's closing handshake.
func TestFailedHandoverIsNotRetriedAfterReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 1, Options{Handover: mode.OnResume, Wait: time.Second})
		c := r.open("")
		r.pass(2 * time.Second)
		r.down[0].Store(true)
		leaves(r.now(), wsproto.CodeServiceRestart, "#0 token")
		r.pass(2 * time.Second)
		r.reloads(c)
		r.pass(20 * time.Millisecond)
		c.closedWith(t, wsproto.CodeTryAgainLater)
		if got := r.s.Handovers().Totals().Results; got[timedOut] != 1 {
			t.Errorf("counted %v, want one timeout", got)
		}
	})
}

// The replay buffer of a quiet client is freed after a reload too.
func TestReplayBufferIsSweptAfterReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrew(t, 1, Options{Handover: mode.OnResume})
		c := r.open("")
		r.pass(time.Second)
		c.text("hello")
		r.reloads(c)
		f := c.recv.(*pair).handover
		if f.Cap() == 0 {
			t.Fatal("the reload has lost the replay buffer")
		}
		r.pass(3 * sweepInterval)
		if f.Cap() != 0 {
			t.Errorf("%d bytes are still buffered", f.Len())
		}
	})
}

// A frame that is too large to replay leaves no large allocation behind, and later messages are still replayed.
func TestOversizedFrameDoesNotGrowReplayBuffer(t *testing.T) {
	const limit = 1 << 10
	var b replayBuffer
	add := func(n int) {
		b.add(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: int64(n), Data: make([]byte, n)}, limit)
	}
	add(1)
	before := b.Cap()
	add(before + 100*limit)
	add(1)
	if after := b.Cap(); after > before {
		t.Errorf("the buffer has grown from %d to %d bytes", before, after)
	}
	if _, _, complete := b.after(1); complete {
		t.Error("the oversized message is reported as replayable")
	}
	if _, n, complete := b.after(2); n != 1 || !complete {
		t.Errorf("%d messages follow it, complete %v; want 1, true", n, complete)
	}
}
