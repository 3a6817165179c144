//go:build linux

package operations

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	serviceHost     = "gw.example.com"
	ordinaryClients = 300
)

// serviceClients are the users of a release. They know nothing of kzfast, and reconnect when they are disconnected.
type serviceClients struct {
	network, ip string // the path of the node's network namespace, and the Service's address
	ctx         context.Context
	stop        func()
	running     sync.WaitGroup
	connected   atomic.Int32

	mu   sync.Mutex
	seen clientTally
}

// A clientTally is what the clients have noticed during one step.
type clientTally struct {
	disconnects [ordinaryClients]int
	requests    int // handshakes included
	failures    []error
}

func newServiceClients(t *testing.T, network, ip string) *serviceClients {
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	c := &serviceClients{network: network, ip: ip, ctx: ctx}
	c.stop = func() { cancel(); c.running.Wait() }
	t.Cleanup(c.stop)
	return c
}

// pause reports whether the clients are still running afterwards.
func (c *serviceClients) pause(d time.Duration) bool {
	time.Sleep(d)
	return c.ctx.Err() == nil
}

// dial connects to a port of the Service, with TLS if that is 443.
func (c *serviceClients) dial(port string) (conn net.Conn, err error) {
	err = harness.EnterNetwork(c.network, func() error {
		conn, err = harness.Plain(net.JoinHostPort(c.ip, port))
		return err
	})
	if err == nil && port == "443" {
		conn = tls.Client(conn, &tls.Config{ServerName: serviceHost, InsecureSkipVerify: true})
	}
	return conn, err
}

// open returns a WebSocket that has reached the backend. Unlike [harness.Open], it allows for a very slow machine.
func (c *serviceClients) open(port string) (*harness.WSConn, error) {
	conn, err := c.dial(port)
	if err != nil {
		return nil, err
	}
	ws := &harness.WSConn{Conn: conn, In: bufio.NewReader(conn)}
	_ = conn.SetReadDeadline(time.Now().Add(harness.Patience))
	_, _ = io.WriteString(conn, harness.UpgradeRequest(serviceHost, "/chat")) // the read fails too
	reply, err := harness.ReadReply(ws.In)
	if err == nil && reply.Status != http.StatusSwitchingProtocols {
		err = fmt.Errorf("a handshake got %d", reply.Status)
	}
	if err == nil {
		err = ws.Echo("hello")
	}
	if err != nil {
		conn.Close()
	}
	return ws, err
}

// startWebSockets starts the clients that stay connected.
func (c *serviceClients) startWebSockets(port string) {
	for i := range ordinaryClients {
		c.running.Go(func() {
			for c.pause(rand.N(time.Second)) {
				ws, err := c.open(port)
				if c.count(err); err == nil {
					c.hold(i, ws)
				}
			}
		})
	}
}

func (c *serviceClients) hold(client int, ws *harness.WSConn) {
	defer ws.Close()
	defer context.AfterFunc(c.ctx, func() { ws.Close() })()
	c.connected.Add(1)
	_, _ = ws.Next() // answers pings until the connection ends
	c.connected.Add(-1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen.disconnects[client]++
}

// startRequests sends ten requests a second, each on a new connection. They count from the moment when the port opens.
func (c *serviceClients) startRequests(port string) (hasOpened func() bool) {
	var opened atomic.Bool
	c.running.Go(func() {
		for c.pause(100 * time.Millisecond) {
			conn, err := c.dial(port)
			if err == nil {
				opened.Store(true)
				err = requestAPI(conn)
			}
			if opened.Load() {
				c.count(err)
			}
		}
	})
	return opened.Load
}

func requestAPI(conn net.Conn) error {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(harness.Patience))
	_, _ = io.WriteString(conn, "GET /api HTTP/1.1\r\nHost: "+serviceHost+"\r\n\r\n") // the read fails too
	reply, err := harness.ReadReply(bufio.NewReader(conn))
	if err == nil && reply.Status != http.StatusFound {
		return fmt.Errorf("a request got %d instead of the backend's 302", reply.Status)
	}
	return err
}

func (c *serviceClients) count(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen.requests++; err != nil {
		c.seen.failures = append(c.seen.failures, fmt.Errorf("%s: %w", time.Now().Format(time.TimeOnly), err))
	}
}

// tally returns what the clients have noticed since the last reset.
func (c *serviceClients) tally() clientTally {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen
}

func (c *serviceClients) reset() (last clientTally) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, c.seen = c.seen, clientTally{}
	return last
}
