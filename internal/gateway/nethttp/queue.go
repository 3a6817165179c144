package nethttp

import (
	"net"
	"sync"
)

// A queue is the [net.Listener] of an HTTP server that gets its connections from event loops.
type queue struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// queueSize bounds the connections that no server has taken yet.
const queueSize = 1024

func newQueue() *queue {
	return &queue{conns: make(chan net.Conn, queueSize), closed: make(chan struct{})}
}

// Accept implements [net.Listener].
func (l *queue) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (l *queue) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements [net.Listener].
func (l *queue) Addr() net.Addr { return &net.TCPAddr{} }

// put passes a connection on without blocking the loop it comes from.
func (l *queue) put(c net.Conn) {
	select {
	case l.conns <- c:
	default:
		c.Close()
	}
	select {
	case <-l.closed:
		l.discard()
	default:
	}
}

// discard closes the connections that nobody takes any more.
func (l *queue) discard() {
	for {
		select {
		case c := <-l.conns:
			c.Close()
		default:
			return
		}
	}
}
