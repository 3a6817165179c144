package client

import (
	"io"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// The peer takes 16 kB a second and says nothing until it has all.
func TestSlowUploadIsASignOfLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 600 << 10
		c := dialTo(t, nil, func(p *peer) {
			p.accept()
			for range size / (32 << 10) {
				time.Sleep(2 * time.Second)
				_, _ = io.CopyN(io.Discard, p.in, 32<<10)
			}
			go p.frame(wsproto.OpText, "reply")
			_, _ = io.Copy(io.Discard, p.in)
		})
		defer c.abandon()
		if err := c.Write(t.Context(), Message{Data: make([]byte, size)}); err != nil {
			t.Fatal(err)
		}
		if m, err := c.Read(t.Context()); string(m.Data) != "reply" {
			t.Errorf("got %q, %v", m.Data, err)
		}
	})
}

// A gateway plays the owner of one resumable session.
type gateway struct {
	*world
	returns atomic.Int32
}

// newGateway has first serve the first link behind the greeting, and next all others before their 101.
func newGateway(t *testing.T, first func(*peer), next func(p *peer, accept func())) (*gateway, *Conn) {
	g := &gateway{world: newWorld(t)}
	g.host("g", func(p *peer) {
		header, _ := p.req.Header(sessionHeader)
		word, _, isReturn := strings.Cut(string(header), ".")
		accept := func(text string) {
			p.accept(sessionHeader + ": " + word)
			p.frame(wsproto.OpText, markSign+strings.Replace(text, "$", word, 1))
		}
		if isReturn {
			g.returns.Add(1)
			next(p, func() { accept("R$") })
			return
		}
		accept("S$ secret id 4096 30000")
		first(p)
	})
	c, err := Dial(t.Context(), "ws://g/", g.options())
	if err != nil {
		t.Fatal(err)
	}
	return g, c
}

// wantMessages reads from c for a second.
func wantMessages(t *testing.T, c *Conn, want string) {
	t.Helper()
	time.Sleep(time.Second)
	var got []string
	for m, ok := c.inbox.take(); ok; m, ok = c.inbox.take() {
		got = append(got, string(m.Data))
	}
	if strings.Join(got, " ") != want || c.over() {
		t.Errorf("got %q, ended %v; want %q", got, c.over(), want)
	}
}

// discardFor reads and answers nothing for d.
func (p *peer) discardFor(d time.Duration) {
	_ = p.SetReadDeadline(time.Now().Add(d))
	_, _ = io.Copy(io.Discard, p.in)
	_ = p.SetReadDeadline(time.Time{})
}

func TestSuspectedLinkStaysInUseUntilItsReplacementIsPrompted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, c := newGateway(t, func(p *peer) {
			p.discardFor(20 * time.Second)
			p.frame(wsproto.OpText, "late")
			for op, payload, ok := p.next(); ok; op, payload, ok = p.next() {
				if op == wsproto.OpPing {
					p.frame(wsproto.OpPong, "")
				} else if !strings.HasPrefix(string(payload), markSign) {
					p.frame(op, string(payload))
				}
			}
		}, func(p *peer, _ func()) { p.discardFor(time.Hour) })
		defer c.abandon()
		time.Sleep(10 * time.Second)
		if err := c.Write(t.Context(), Text("meanwhile")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		wantMessages(t, c, "late meanwhile")
		returns := g.returns.Load()
		if time.Sleep(time.Minute); returns == 0 || g.returns.Load() != returns || c.over() {
			t.Errorf("%d returns during the silence, %d a minute later, ended %v", returns, g.returns.Load(), c.over())
		}
	})
}

func TestSilentLinkIsReplacedWithinSevenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		prompted := make(chan struct{})
		_, c := newGateway(t, func(p *peer) {
			p.frame(wsproto.OpText, "one")
			go p.discardFor(time.Hour)
			<-prompted
			p.frame(wsproto.OpText, "two")
		}, func(p *peer, accept func()) {
			accept()
			if _, proof, _ := p.next(); string(proof) != markSign+"Csecret 1 1" {
				t.Errorf("the proof is %q", proof)
			}
			close(prompted)
			p.frame(wsproto.OpText, markSign+"Csecret 0")
			p.frame(wsproto.OpText, "two")
			p.discardFor(time.Hour)
		})
		defer c.abandon()
		time.Sleep(6 * time.Second)
		wantMessages(t, c, "one two")
	})
}

func TestReplaceTimeout(t *testing.T) {
	const replaced = "connecting, open ws://b/, closed 1006, open ws://b/"
	for name, tt := range map[string]struct {
		silence, handshake time.Duration // of the first connection, and of the others
		want               string
	}{
		"the connection speaks first":   {10 * time.Second, time.Hour, "connecting, open ws://b/, message late"},
		"the replacement is open first": {time.Hour, 2 * time.Second, replaced},
		"neither":                       {time.Hour, time.Hour, "connecting, open ws://b/, closed 1006, waiting"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				var dials atomic.Int32
				w.host("b", func(p *peer) {
					if dials.Add(1) > 1 {
						p.discardFor(tt.handshake)
						echoServer(p)
						return
					}
					p.accept()
					p.discardFor(tt.silence)
					p.frame(wsproto.OpText, "late")
					p.echo()
				})
				o := w.options()
				o.ReplaceTimeout = 10 * time.Second
				r := launch(t, w, o, "ws://b/", nil)
				time.Sleep(14 * time.Second)
				if got := r.story(); strings.Contains(got, "closed") != (tt.want == replaced) {
					t.Errorf("before the timeout: %s", got)
				}
				time.Sleep(600 * time.Millisecond)
				if got := r.story(); !strings.HasPrefix(got, tt.want) || strings.Count(got, "closed") != strings.Count(tt.want, "closed") {
					t.Errorf("got  %s\nwant %s", got, tt.want)
				}
				_ = r.Close(wsproto.CodeNormal, "")
			})
		})
	}
}

func TestPauseBetweenFragmentsIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := dialTo(t, nil, func(p *peer) {
			p.accept()
			_, _ = p.Write([]byte("\x01\x03one"))
			for start := time.Now(); time.Since(start) < time.Minute; {
				if _, err := io.CopyN(io.Discard, p.in, 6); err != nil { // an empty Ping
					return
				}
				p.frame(wsproto.OpPong, "")
			}
			go func() { _, _ = p.Write([]byte("\x80\x03two")) }()
			_, _ = io.Copy(io.Discard, p.in)
		})
		defer c.abandon()
		if m, err := c.Read(t.Context()); string(m.Data) != "onetwo" {
			t.Errorf("got %q, %v", m.Data, err)
		}
	})
}

func TestSessionPingsWhileItsApplicationReadsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pings atomic.Int64
		c := dialTo(t, nil, func(p *peer) {
			p.accept()
			go func() {
				for _, err := p.Write([]byte("\x01\x01x")); err == nil; {
					_, err = p.Write([]byte("\x80\x01x\x01\x01x"))
				}
			}()
			for {
				if _, err := io.CopyN(io.Discard, p.in, 6); err != nil { // an empty Ping
					return
				}
				pings.Add(1)
			}
		})
		defer c.abandon()
		c.replaceTimeout.Store(math.MaxInt64) // as for the link of a session
		if time.Sleep(time.Minute); pings.Load() < 25 {
			t.Errorf("%d pings in a minute", pings.Load())
		}
	})
}
