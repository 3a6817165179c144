package dial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
)

// sourcesOf returns the source addresses of a service.
func sourcesOf(c *conf.Service) (*engine.Sources, error) {
	addrs, err := c.ConnectOptions.SourceAddrs(conf.SystemResolver{})
	if err != nil {
		return nil, fmt.Errorf("kz:connect.source: %w", err)
	}
	return &engine.Sources{Addrs: addrs}, nil
}

// fromSources is over, which may be nil, on a connection from the source addresses of c. It must be the lowest layer.
func fromSources(c *conf.Service, over session.TLS) (session.TLS, error) {
	sources, err := sourcesOf(c)
	if err != nil || len(sources.Addrs) == 0 {
		return over, err
	}
	return sourced(sources, over), nil
}

func sourced(sources *engine.Sources, over session.TLS) session.TLS {
	return func(open func(session.Transport) session.Handler) func(session.Transport) session.Handler {
		next := over.Open(open)
		return func(t session.Transport) session.Handler { return engine.Sourced{Handler: next(t), Sources: sources} }
	}
}

// dialFrom connects from one of the sources, for an owner that blocks.
func (d *Dialer) dialFrom(ctx context.Context, sources *engine.Sources, network string, to netip.AddrPort) (conn net.Conn, err error) {
	err = sources.Try(to, func(from netip.Addr) (err error) {
		dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error { return bindRaw(raw, from) }}
		conn, err = d.Names.Dial(ctx, &dialer, network, to)
		return err
	})
	return conn, err
}

func bindRaw(raw syscall.RawConn, from netip.Addr) error {
	var bindErr error
	err := raw.Control(func(fd uintptr) { bindErr = engine.BindSource(int(fd), from) })
	return errors.Join(err, bindErr)
}
