//go:build linux

package webapp

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// connections is a set of connections that can be cut together.
type connections struct {
	mu   sync.Mutex
	list []net.Conn
}

func (cs *connections) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err == nil {
		cs.add(conn)
	}
	return conn, err
}

func (cs *connections) add(conn net.Conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.list = append(cs.list, conn)
}

// cut resets the connections, so that no peer takes the end for a half-close.
func (cs *connections) cut() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, conn := range cs.list {
		reset(conn)
	}
	cs.list = nil
}

func reset(conn net.Conn) {
	conn.(*net.TCPConn).SetLinger(0)
	conn.Close()
}

// linkIP is where a link listens, on the port of its deployment, so that URLs are the same with and without it.
const linkIP = "127.0.0.2"

// A link is the network between a deployment and a client in another process.
type link struct {
	conns   connections
	up      sync.RWMutex // locked while the link is down
	waiting atomic.Int64 // connections that wait for the link to come back
}

func newLink(t *testing.T, d *deployment) *link {
	listener, err := net.Listen("tcp4", linkIP+":"+d.port)
	if err != nil {
		t.Fatal(err)
	}
	l := new(link)
	t.Cleanup(func() {
		listener.Close()
		l.conns.cut()
	})
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go l.carry(conn, "127.0.0.1:"+d.port)
		}
	}()
	return l
}

func (l *link) carry(client net.Conn, addr string) {
	defer client.Close()
	l.waiting.Add(1)
	l.up.RLock()
	l.waiting.Add(-1)
	l.conns.add(client)
	server, err := l.conns.dial(context.Background(), "tcp4", addr)
	l.up.RUnlock()
	if err != nil {
		return
	}
	defer server.Close()
	var upload sync.WaitGroup
	upload.Go(func() { forward(server, client) })
	forward(client, server)
	upload.Wait()
}

// forward passes on the data of one direction, and its end.
func forward(to, from net.Conn) {
	if _, err := io.Copy(to, from); err != nil {
		reset(to)
		return
	}
	to.(*net.TCPConn).CloseWrite()
}

// interrupt cuts all connections, and holds new ones back while it calls during.
func (l *link) interrupt(during func()) {
	l.up.Lock()
	defer l.up.Unlock()
	l.conns.cut()
	during()
}
