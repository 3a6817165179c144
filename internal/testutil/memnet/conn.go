package memnet

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

type address string

func (address) Network() string  { return "mem" }
func (a address) String() string { return string(a) }

// A pipe carries bytes one way.
type pipe struct {
	mu     sync.Mutex
	chunks []chunk
	last   time.Time // delivery of the last chunk: order is kept
	fin    bool
	wake   chan struct{}
}

type chunk struct {
	at time.Time
	b  []byte
}

func newPipe() *pipe { return &pipe{wake: make(chan struct{})} }

// change does fn under the lock and wakes readers.
func (p *pipe) change(fn func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fn()
	close(p.wake)
	p.wake = make(chan struct{})
}

// A conn is one end of a stream.
type conn struct {
	host    *Endpoint
	in, out *pipe
	peer    string

	mu       sync.Mutex
	closed   bool
	deadline time.Time // for reading
}

func (c *conn) Read(b []byte) (int, error) {
	for {
		cut, turn := c.host.net.isCut(c.peer, c.host.addr)
		c.mu.Lock()
		closed, deadline := c.closed, c.deadline
		c.mu.Unlock()
		now := time.Now()
		if closed {
			return 0, net.ErrClosed
		}
		if !deadline.IsZero() && !now.Before(deadline) {
			return 0, os.ErrDeadlineExceeded
		}
		p := c.in
		p.mu.Lock()
		wake, wait := p.wake, time.Hour
		switch {
		case cut:
		case len(p.chunks) > 0 && !p.chunks[0].at.After(now):
			n := copy(b, p.chunks[0].b)
			if p.chunks[0].b = p.chunks[0].b[n:]; len(p.chunks[0].b) == 0 {
				p.chunks = p.chunks[1:]
			}
			p.mu.Unlock()
			return n, nil
		case len(p.chunks) > 0:
			wait = p.chunks[0].at.Sub(now)
		case p.fin:
			p.mu.Unlock()
			return 0, io.EOF
		}
		p.mu.Unlock()
		if !deadline.IsZero() {
			wait = min(wait, deadline.Sub(now))
		}
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-wake:
		case <-turn:
		}
		t.Stop()
	}
}

func (c *conn) Write(b []byte) (int, error) {
	c.mu.Lock()
	closed := c.closed
	c.mu.Unlock()
	if closed {
		return 0, net.ErrClosed
	}
	c.in.mu.Lock()
	broken := c.in.fin
	c.in.mu.Unlock()
	if cut, _ := c.host.net.isCut(c.host.addr, c.peer); broken && !cut {
		return 0, syscall.EPIPE
	}
	lag := c.host.net.lag() + time.Duration(c.host.net.streamDelay.Load())
	c.out.change(func() {
		at := time.Now().Add(lag)
		if at.Before(c.out.last) {
			at = c.out.last
		}
		c.out.last = at
		c.out.chunks = append(c.out.chunks, chunk{at, append([]byte(nil), b...)})
	})
	return len(b), nil
}

func (c *conn) Close() error {
	c.host.mu.Lock()
	delete(c.host.conns, c)
	c.host.mu.Unlock()
	c.shut()
	return nil
}

func (c *conn) shut() {
	c.mu.Lock()
	was := c.closed
	c.closed = true
	c.mu.Unlock()
	if !was {
		c.out.change(func() { c.out.fin = true })
		c.in.change(func() {})
	}
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	c.deadline = t
	c.mu.Unlock()
	c.in.change(func() {})
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return address(c.host.addr) }
func (c *conn) RemoteAddr() net.Addr             { return address(c.peer) }
