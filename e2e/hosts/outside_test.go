//go:build linux

package hosts

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// serveOutside starts the name server and the backend.
func (c *cell) serveOutside() {
	c.ip(c.lab.Namespace(outside), "route add 224.0.0.0/4 dev eth0")
	for network, addr := range map[string]string{"udp4": "0.0.0.0:53", "udp6": "[::]:53"} {
		c.must(c.lab.Enter(outside, func() error {
			conn, err := net.ListenPacket(network, addr)
			if err == nil {
				c.zone.Serve(c.t, 0, conn)
			}
			return err
		}))
	}
	c.serve(outside, ":9000", webSocket(serveEcho))
}

const finalFrame = 0x80

func serveEcho(ws *harness.WSConn) {
	for {
		first, payload, err := ws.RawFrame()
		if err != nil {
			return
		}
		if first == finalFrame|harness.OpPing {
			first = finalFrame | harness.OpPong
		}
		ws.Reply(first, payload)
		if first == finalFrame|harness.OpClose {
			return
		}
	}
}

// serve runs an HTTP server on a host of the lab.
func (c *cell) serve(index int, addr string, handler http.HandlerFunc) {
	server := &http.Server{Handler: handler}
	c.t.Cleanup(func() { server.Close() })
	for _, network := range []string{"tcp4", "tcp6"} {
		c.must(c.lab.Enter(index, func() error {
			l, err := net.Listen(network, addr)
			if err == nil {
				go server.Serve(l)
			}
			return err
		}))
	}
}

func webSocket(serve func(*harness.WSConn)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		conn, buffers, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer conn.Close()
		fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n",
			harness.AcceptOf(r.Header.Get("Sec-WebSocket-Key")))
		serve(&harness.WSConn{Conn: conn, In: buffers.Reader})
	}
}

// dial connects our Go client to a name at addr. It follows a redirect to a member's first address.
func (c *cell) dial(addr, name, path string) (*client.Conn, error) {
	return client.Dial(c.t.Context(), "wss://"+name+path, client.Options{
		TLS:          &tls.Config{RootCAs: c.roots},
		Ping:         -1, // a busy machine must not look like a lost connection
		CloseTimeout: time.Second,
		LookupNetIP: func(_ context.Context, wanted string) ([]netip.Addr, error) {
			for _, h := range c.hosts {
				if wanted == h.name && wanted != name {
					return []netip.Addr{netip.MustParseAddr(h.addrs[0])}, nil
				}
			}
			return []netip.Addr{netip.MustParseAddr(addr)}, nil
		},
		DialContext: func(_ context.Context, _, to string) (net.Conn, error) { return c.lab.Inside(outside)(to) },
	})
}

func hangUp(conn *client.Conn) { conn.Close(wsproto.CodeNormal, "") }

func (c *cell) receive(conn *client.Conn, want string, within time.Duration) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), within)
	defer cancel()
	got, err := conn.Read(ctx)
	if err == nil && string(got.Data) != want {
		c.t.Fatalf(integrity.Marker+"got %q, want %q", got.Data, want)
	}
	return err
}

func (c *cell) echo(conn *client.Conn) error {
	if err := conn.Write(c.t.Context(), client.Text("hello")); err != nil {
		return err
	}
	return c.receive(conn, "hello", c.limit)
}

// checkServes connects a new client to each address of each member.
func (c *cell) checkServes() error {
	for _, h := range c.hosts {
		for _, addr := range h.addrs {
			conn, err := c.dial(addr, h.name, "/chat")
			if err == nil {
				err = c.echo(conn)
				hangUp(conn)
			}
			if err != nil {
				return fmt.Errorf("%s serves no client at %s: %w", h, addr, err)
			}
		}
	}
	return nil
}

// addBystanders connects a client to each member that has none.
func (c *cell) addBystanders() {
	for _, h := range c.hosts {
		if c.bystanders[h] != nil {
			continue
		}
		c.must(poll(harness.Patience, func() (err error) {
			c.bystanders[h], err = c.dial(h.addrs[0], h.name, "/chat")
			return err
		}))
		c.t.Cleanup(func() { c.dropBystander(h) })
		c.must(c.echo(c.bystanders[h]))
	}
}

// dropBystander disconnects a client whose own path is about to change.
func (c *cell) dropBystander(h *host) {
	if conn := c.bystanders[h]; conn != nil {
		hangUp(conn)
		delete(c.bystanders, h)
	}
}

func (c *cell) wantBystanders() {
	for h, conn := range c.bystanders {
		c.require("bystander at "+h.String(), c.echo(conn))
	}
}
