package failover

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// A Dialer connects to servers whose names may have several addresses. It is safe for any goroutine.
type Dialer struct {
	Timeout time.Duration                                                         // total for all addresses of a name
	Lookup  func(ctx context.Context, network, host string) ([]netip.Addr, error) // for tests; nil means the system's resolver

	silent Silent[netip.AddrPort]
}

// Try connects to each address of server (host:port) until try returns nil, as in [Silent.Try]. try owns the connection.
func (d *Dialer) Try(ctx context.Context, server string, timeout time.Duration, try func(context.Context, net.Conn) error) error {
	list, err := d.addresses(ctx, server)
	if err != nil {
		return err
	}
	return d.silent.Try(ctx, list, timeout, func(ctx context.Context, addr netip.AddrPort) error {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", addr.String())
		if err != nil {
			return err
		}
		return try(ctx, c)
	})
}

// DialContext is for [net/http.Transport], which does not pass on the request's deadline. An address that accepts a request
// and does not respond also counts as silent.
func (d *Dialer) DialContext(ctx context.Context, _, server string) (c net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	err = d.Try(ctx, server, d.Timeout, func(_ context.Context, connected net.Conn) error {
		c = &conn{Conn: connected, d: d, began: time.Now()}
		return nil
	})
	return c, err
}

// A conn marks its peer as silent when it is closed while waiting for a response.
type conn struct {
	net.Conn
	d     *Dialer
	began time.Time
	since atomic.Int64 // when the unanswered request was written, relative to began; 0 if there is none
}

func (c *conn) Write(p []byte) (int, error) {
	c.since.CompareAndSwap(0, int64(time.Since(c.began)))
	return c.Conn.Write(p)
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.since.Store(0)
	}
	return n, err
}

func (c *conn) Close() error {
	if to, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		if since := c.since.Swap(0); since > 0 {
			c.d.silent.Failed(to.AddrPort(), time.Since(c.began)-time.Duration(since))
		}
	}
	return c.Conn.Close()
}

// addresses resolves a server, IPv4 first.
func (d *Dialer) addresses(ctx context.Context, server string) (list []netip.AddrPort, err error) {
	host, service, err := net.SplitHostPort(server)
	if err != nil {
		return nil, err
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service)
	if err != nil {
		return nil, err
	}
	lookup := d.Lookup
	if lookup == nil {
		lookup = net.DefaultResolver.LookupNetIP
	}
	found, err := lookup(ctx, "ip", host)
	for _, ip := range found {
		list = append(list, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
	}
	slices.SortStableFunc(list, func(a, b netip.AddrPort) int { return a.Addr().BitLen() - b.Addr().BitLen() })
	return slices.Compact(list), err
}
