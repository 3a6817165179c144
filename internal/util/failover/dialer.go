package failover

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A Dialer connects to servers whose names may have several addresses. It is safe for any goroutine.
type Dialer struct {
	Timeout  time.Duration      // total for all addresses of a name
	Resolver *resolver.Resolver // nil means resolver.Default
	// Redials counts extra dials to an address that refuses, since a virtual IP may pick another server next time.
	Redials int
	// Connect, unless nil, replaces [resolver.Resolver.Dial].
	Connect func(context.Context, netip.AddrPort) (net.Conn, error)

	silent Silent[netip.AddrPort]
}

// Try connects to each address of server (host:port) until try returns nil, as in [Silent.Try]. try owns the
// connection. If all fail, it also tries the addresses that the name has gained meanwhile.
func (d *Dialer) Try(ctx context.Context, server string, timeout time.Duration, try func(context.Context, net.Conn) error) error {
	attempt := func(ctx context.Context, addr netip.AddrPort) error {
		c, err := d.connect(ctx, addr)
		for i := 0; i < d.Redials && errors.Is(err, syscall.ECONNREFUSED); i++ {
			c, err = d.connect(ctx, addr)
		}
		if err != nil {
			return err
		}
		return try(ctx, c)
	}
	tried, err := d.addresses(ctx, server)
	if err != nil {
		return err
	}
	if err = d.silent.Try(ctx, tried, timeout, attempt); err == nil || ctx.Err() != nil {
		return err
	}
	gained, _ := d.addresses(ctx, server) // waits for the lookup that the failure has started
	if gained = slices.DeleteFunc(gained, func(addr netip.AddrPort) bool { return slices.Contains(tried, addr) }); len(gained) == 0 {
		return err
	}
	return d.silent.Try(ctx, gained, timeout, attempt)
}

func (d *Dialer) connect(ctx context.Context, addr netip.AddrPort) (net.Conn, error) {
	if d.Connect != nil {
		return d.Connect(ctx, addr)
	}
	return cmp.Or(d.Resolver, resolver.Default).Dial(ctx, new(net.Dialer), "tcp", addr)
}

// DialContext is a dial function for [net/http.Transport]. It applies d.Timeout, because the transport does not pass on
// the request's deadline. An address that accepts a request and never responds is tried last from then on, like one
// that times out.
func (d *Dialer) DialContext(ctx context.Context, _, server string) (c net.Conn, err error) {
	ctx, cancel := runclock.WithTimeout(ctx, d.Timeout)
	defer cancel()
	err = d.Try(ctx, server, d.Timeout, func(_ context.Context, connected net.Conn) error {
		c = &conn{Conn: connected, d: d, began: runclock.Now()}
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
	c.since.CompareAndSwap(0, int64(runclock.Since(c.began)))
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
			c.d.silent.Failed(to.AddrPort(), runclock.Since(c.began)-time.Duration(since))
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
	found, err := cmp.Or(d.Resolver, resolver.Default).Lookup(ctx, host)
	for _, ip := range found {
		list = append(list, netip.AddrPortFrom(ip, uint16(port)))
	}
	return list, err
}
