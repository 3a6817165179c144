package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"
)

// A call is a connection between two members on which anything may be said. Behind its
// first byte, 0x43, it is TLS 1.3. Each side shows a certificate whose key is made of a
// cluster key, so nobody else can call or be called, read or change a word.
//
// Members may have several keys while these are changed one member after the other. The
// dialler offers each as an application protocol, which is a MAC of the name that it
// calls: a call cannot be led to another member. The acceptor takes the first that it
// has as well.
const (
	callByte    = 0x43
	callTimeout = 5 * time.Second // until both sides are proved
	callIdle    = 2 * time.Minute // that a stranger may say nothing

	maxCalls = 128 // accepted at the same time
)

// A Call is one end of a connection between two members.
type Call struct {
	net.Conn
	stream  *stream
	private bool
	end     func()
	idle    *time.Timer // nil: no limit
}

// Private reports whether the other end has proved a cluster key. Without one in the
// configuration it may be anybody's.
func (c *Call) Private() bool { return c.private }

// Read implements [net.Conn].
func (c *Call) Read(b []byte) (int, error) {
	c.stream.opening.Store(false)
	return c.said(c.Conn.Read(b))
}

// Write implements [net.Conn].
func (c *Call) Write(b []byte) (int, error) { return c.said(c.Conn.Write(b)) }

func (c *Call) said(n int, err error) (int, error) {
	if c.idle != nil && n > 0 {
		c.idle.Reset(callIdle)
	}
	return n, err
}

// Close implements [net.Conn].
func (c *Call) Close() error {
	if c.idle != nil {
		c.idle.Stop()
	}
	c.end()
	return c.Conn.Close()
}

// calls accepts the calls of other members. It is the cluster's [net.Listener].
type calls struct {
	*memberTLS
	secrets  secrets
	self     net.Addr
	private  bool
	incoming chan net.Conn
	places   chan struct{} // one entry for each call that was accepted and is open
	done     chan struct{}
	once     sync.Once
}

func newCalls(o *Options) *calls {
	return &calls{
		memberTLS: newMemberTLS("ha-call-1", o), self: net.TCPAddrFromAddrPort(o.Advertise), private: len(o.Keys) > 0,
		secrets:  secrets{memberTLS: newMemberTLS("ha-secret-1", o)},
		incoming: make(chan net.Conn), places: make(chan struct{}, maxCalls), done: make(chan struct{}),
	}
}

// take makes a call of an incoming stream.
func (l *calls) take(s *stream) {
	t := tls.Server(s, l.serverConfig)
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	if t.HandshakeContext(ctx) != nil {
		s.Close()
		return
	}
	select {
	case l.places <- struct{}{}:
	default:
		s.Close()
		return
	}
	c := &Call{Conn: t, stream: s, private: l.private, end: sync.OnceFunc(func() { <-l.places })}
	if l.private {
		s.known()
	} else {
		c.idle = time.AfterFunc(callIdle, func() { s.Close() })
	}
	select {
	case l.incoming <- c:
	case <-l.done:
		c.Close()
	case <-ctx.Done(): // nobody accepts
		c.Close()
	}
}

// Accept implements [net.Listener].
func (l *calls) Accept() (net.Conn, error) {
	select {
	case c := <-l.incoming:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener]. Calls that were accepted go on.
func (l *calls) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

// Addr implements [net.Listener].
func (l *calls) Addr() net.Addr { return l.self }

// Calls gives the calls of other members, each a [*Call]. It is always the same listener,
// and ends with Shutdown at the latest.
func (c *Cluster) Calls() net.Listener { return c.calls }

// Dial calls the member with an id, which accepts it by its [Cluster.Calls]. The
// connection is a [*Call] and ends with Shutdown at the latest.
func (c *Cluster) Dial(ctx context.Context, id string) (net.Conn, error) {
	name := strings.TrimPrefix(id, idOf(""))
	if !c.isOnline(name) {
		return nil, fmt.Errorf("call to %s: no such member is online", id)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	limit, _ := ctx.Deadline()
	s, err := c.mux.dial(name, time.Until(limit))
	if err != nil {
		return nil, fmt.Errorf("call to %s: %w", id, err)
	}
	t := tls.Client(s, c.calls.clientConfig(name))
	if _, err = s.Write([]byte{callByte}); err == nil {
		err = t.HandshakeContext(ctx)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("call to %s: %w", id, explainCall(err))
	}
	return &Call{Conn: t, stream: s, private: c.calls.private, end: func() {}}, nil
}

// explainCall says what an operator can do about a call that was refused.
func explainCall(err error) error {
	switch {
	case strings.Contains(err.Error(), "no application protocol"):
		return errors.New("the member has none of our cluster keys; give both the same kz:key-file")
	case errors.Is(err, io.EOF):
		return errors.New("the member does not respond to calls; it may be overloaded")
	}
	return err
}
