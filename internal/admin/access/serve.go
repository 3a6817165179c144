package access

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// peerKey is for the name of the user at the other end of a unix socket.
type peerKey struct{}

// lastAnswers is how long answers under way have when a listener closes.
const lastAnswers = 500 * time.Millisecond

// ServeOpen answers everybody at an address until ctx ends, without a login. The function that it gives
// returns when the address is closed.
func (c *Control) ServeOpen(ctx context.Context, at net.Listener, h http.Handler) (wait func()) {
	return c.serve(ctx, guard(at), nil, http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		awaitBody(rw, r)
		h.ServeHTTP(rw, r)
	}))
}

func (c *Control) serve(ctx context.Context, l net.Listener, secure *tls.Config, h http.Handler) (wait func()) {
	server := &http.Server{
		Handler: api.Catching(c.o.Panics, h), TLSConfig: secure,
		ReadHeaderTimeout: 5 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			if c, ok := c.(*net.UnixConn); ok {
				return context.WithValue(ctx, peerKey{}, peerOf(c))
			}
			return ctx
		},
		ErrorLog: slog.NewLogLogger(c.o.Logger.Handler(), slog.LevelDebug),
	}
	c.o.Listeners.Watch(server)
	var running sync.WaitGroup
	running.Go(func() {
		if secure != nil {
			_ = server.ServeTLS(l, "", "")
		} else {
			_ = server.Serve(l)
		}
	})
	running.Go(func() {
		<-ctx.Done()
		last, cancel := context.WithTimeout(context.Background(), lastAnswers)
		defer cancel()
		_ = server.Shutdown(last)
		_ = server.Close()
	})
	return running.Wait
}

// A guarded listener limits the connections of each client, and the time for which an answer waits for a
// client that does not read it.
type guarded struct {
	net.Listener
	quota *quota
}

const (
	maxConns         = 1024
	maxConnsOfClient = 128
	sendTime         = 20 * time.Second // for each piece of an answer
)

func guard(l net.Listener) net.Listener {
	return guarded{l, newQuota(maxConns, maxConnsOfClient)}
}

// Accept implements [net.Listener]. It closes connections that are too many.
func (l guarded) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		client, _ := netip.ParseAddrPort(c.RemoteAddr().String())
		if leave, ok := l.quota.take(client.Addr()); ok {
			return &guardedConn{Conn: c, leave: leave}, nil
		}
		c.Close()
	}
}

type guardedConn struct {
	net.Conn
	leave func()
}

// Write implements [net.Conn].
func (c *guardedConn) Write(p []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(sendTime)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

// Close implements [net.Conn].
func (c *guardedConn) Close() error {
	c.leave()
	return c.Conn.Close()
}
