//go:build linux

package engine

import (
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A keeping is an echo that goes on in another engine at any moment.
type keeping struct {
	t *testing.T
	s keepingStream
	manner
}

// A manner is what an echo has to keep.
type manner struct {
	posts bool // answers from tasks that it posts, as those do that ask somebody else first
	late  bool // closes some time after the peer has ended
	ended bool // EOF was called
}

func anyManner() manner { return manner{posts: rand.N(2) == 0, late: rand.N(2) == 0} }

type keepingStream interface {
	Loop() *Loop
	Write(p []byte)
	Congested() bool
	Pause()
	Resume()
	SetTimeout(d time.Duration)
	Close()
}

func (k *keeping) Data(p []byte) {
	if k.ended {
		k.t.Error("data after EOF")
	}
	if k.posts {
		p = append([]byte(nil), p...)
		k.s.Loop().Post(func() { k.answer(p) })
		return
	}
	k.answer(p)
}

func (k *keeping) answer(p []byte) {
	k.s.Write(p)
	if k.s.Congested() {
		k.s.Pause()
	}
}

func (k *keeping) EOF() {
	if k.ended {
		k.t.Error("EOF came twice")
	}
	k.ended = true
	switch {
	case k.late:
		k.s.SetTimeout(tick)
	default:
		k.close()
	}
}

// close comes behind what was posted, which may be more than a tick old on a busy machine.
func (k *keeping) close() {
	if k.posts {
		k.s.Loop().Post(k.s.Close)
		return
	}
	k.s.Close()
}

func (k *keeping) Drained() { k.s.Resume() }
func (k *keeping) Timeout() { k.close() }
func (k *keeping) Closed(err error) {
	if err != nil {
		k.t.Errorf("a connection ended: %v", err)
	}
}

// A keptConn is a conn between two engines.
type keptConn struct {
	Kept
	manner
	over bool
}

// handOver makes the conns of one engine those of the other, as if that were the new process.
func handOver(t *testing.T, from, to *Engine) (n int) {
	kept := make([][]keptConn, len(from.loop))
	thaw, ok := from.Freeze(func(l *Loop) {
		l.Conns(func(_ int, c *Conn, h Handler) {
			var k keptConn
			echo, ok := h.(*keeping)
			if !ok && !c.Closing() {
				return // it shakes hands
			}
			if k.over = c.Closing(); ok {
				k.manner = echo.manner
			}
			if up, is := c.handler.(*TLS); is && !c.Closing() {
				k.Kept, ok = up.Keep()
			} else {
				k.Kept, ok = c.Keep()
			}
			if !ok {
				return // the same
			}
			if k.Timer > tick {
				k.Timer -= tick // setting it again adds one, and those of all handovers would add up to seconds
			}
			kept[l.index] = append(kept[l.index], k)
			if err := l.forget(c); err != nil {
				t.Error(err)
			}
			c.unlink(l)
			c.fd, c.handler = -1, nil
			c.flags |= flagSilent
		})
	})
	if !ok {
		t.Fatal("the engine has stopped")
	}
	thaw()
	for i, list := range kept {
		n += len(list)
		l := to.loop[i]
		onLoop(t, l, func() {
			for _, k := range list {
				switch {
				case k.over:
					l.Continue(&k.Kept, nil, nil)
				case k.TLS != nil:
					l.ContinueTLS(&k.Kept, nil, nil, func(c *TLS) Handler { return &keeping{t, c, k.manner} })
				default:
					l.Continue(&k.Kept, nil, func(c *Conn) Handler { return &keeping{t, c, k.manner} })
				}
			}
		})
	}
	return n
}

// Whatever a connection does, it goes on in another engine, and its peer gets every byte in order: with
// output queued, paused, half closed, closing, within a TLS record, and with answers that were posted.
func TestGoOnInAnyState(t *testing.T) {
	testkit.Slow(t)
	cert, pool := selfSigned(t)
	const clients = 16
	rounds := 50
	engines := [2]*Engine{start(t, Options{}), start(t, Options{})}
	var plain, sealed [2]*Listener
	for i, e := range engines {
		plain[i] = listen(t, e, func(c *Conn) Handler { return &keeping{t, c, anyManner()} })
		h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{Timeout: time.Hour}) // the watchdog notices a stall
		sealed[i] = listen(t, e, h.Open(func(c *TLS) Handler { return &keeping{t, c, anyManner()} }))
	}
	over, dog := make(chan struct{}), newWatchdog(t)
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-over:
					return
				default:
				}
				var err error
				if i%2 == 0 {
					err = converse(dog, plain[n%2], nil)
				} else {
					err = converse(dog, sealed[n%2], &tls.Config{RootCAs: pool, ServerName: "localhost", MaxVersion: tls.VersionTLS12 + uint16(i/2%2)})
				}
				if err != nil {
					t.Errorf("client %d, connection %d: %v", i, n, err)
					return
				}
			}
		})
	}
	// A handover without connections takes microseconds, so many can pass before the first client runs. They do not count.
	done, deadline := 0, time.Now().Add(patience)
	for i := 0; done < rounds && time.Now().Before(deadline); i++ {
		if handOver(t, engines[i%2], engines[1-i%2]) > 0 {
			done, deadline = done+1, time.Now().Add(patience)
		}
	}
	close(over)
	all.Wait()
	if done < rounds {
		t.Errorf("%d handovers moved a connection, want %d", done, rounds)
	}
}

// converse sends some megabytes in pieces, ends its side, and wants all of them back.
func converse(dog watchdog, ln *Listener, config *tls.Config) error {
	nc, err := net.DialTimeout("tcp", ln.Addr().String(), patience)
	if err != nil {
		return err
	}
	defer nc.Close()
	type half interface {
		net.Conn
		CloseWrite() error
	}
	wire := dog.watch(nc.(*net.TCPConn))
	c := half(wire)
	if config != nil {
		c = tls.Client(splitter{wire}, config)
	}
	total := rand.N(2 << 20)
	sent := make(chan error, 1)
	go func() {
		b := make([]byte, 64<<10)
		for at := 0; at < total; {
			p := b[:min(1+rand.N(len(b)), total-at)]
			for i := range p {
				p[i] = byte((at + i) % 251)
			}
			n, err := c.Write(p)
			if err != nil {
				sent <- fmt.Errorf("after %d of %d bytes sent: %w", at, total, err)
				return
			}
			at += n
		}
		sent <- c.CloseWrite()
	}()
	b := make([]byte, 64<<10)
	at := 0
	for err == nil {
		var n int
		n, err = c.Read(b[:1+rand.N(len(b))])
		for i := range n {
			if b[i] != byte((at+i)%251) {
				return fmt.Errorf(integrity.Marker+"byte %d of %d is wrong", at+i, total)
			}
		}
		at += n
	}
	if err != io.EOF || at != total {
		return fmt.Errorf("%s%d of %d bytes came back: %w", integrity.MarkRead(err), at, total, err)
	}
	return <-sent
}

// A splitter sends in two pieces, so that records arrive in parts.
type splitter struct{ patientConn }

func (s splitter) Write(p []byte) (int, error) {
	cut := rand.N(len(p) + 1)
	n, err := s.patientConn.Write(p[:cut])
	if err != nil {
		return n, err
	}
	m, err := s.patientConn.Write(p[cut:])
	return n + m, err
}

// Connections to a server whose sessions are resumed can go on, those that collect a ticket too.
func TestDialedTLSGoesOn(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	ln := listen(t, e, NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{}).Open(tlsEcho))
	resumed := make(chan bool, 1)
	client := NewHandshaker(&tls.Config{RootCAs: pool, ServerName: "localhost", ClientSessionCache: tls.NewLRUClientSessionCache(1)},
		HandshakeOptions{Client: true, Ended: func(s Shaken) { resumed <- s.Resumed }})
	for i := range 4 {
		heard := make(chan bool, 1)
		onLoop(t, e.loop[0], func() {
			e.loop[0].Dial(ln.Addr(), patience, client.Open(func(c *TLS) Handler {
				c.Write([]byte("hello"))
				return &tlsFuncs{c: c, data: func(c *TLS, _ []byte) {
					_, ok := c.Keep()
					heard <- ok
				}}
			}))
		})
		if got := receive(t, "handshake", resumed); got != (i > 0) {
			t.Errorf("connection %d: resumed %v", i, got)
		}
		if ok := receive(t, "echo", heard); !ok {
			t.Errorf("connection %d cannot go on", i)
		}
	}
}
