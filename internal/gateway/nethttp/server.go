package nethttp

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/front"
)

// A Server serves the plain HTTP requests of one port with net/http, on connections
// that the event loops lend it ([front.LentConn]).
type Server struct {
	*queue
	pages  *Pages
	server *http.Server
}

// NewServer makes one for a port.
func NewServer(p *Pages) *Server {
	w := &Server{queue: newQueue(), pages: p}
	w.server = &http.Server{
		Handler:        w,
		IdleTimeout:    30 * time.Second,
		MaxHeaderBytes: 64 << 10,

		ConnContext: withConn,
		ConnState:   w.follow,

		DisableGeneralOptionsHandler: true,
		ErrorLog:                     slog.NewLogLogger(p.Log.Handler(), slog.LevelDebug),
	}
	return w
}

// Widen makes room for the requests of a service; idle is how long its clients may keep a connection for the next.
func (w *Server) Widen(head int, idle time.Duration) {
	w.server.MaxHeaderBytes = head
	if idle > 0 {
		w.server.IdleTimeout = idle
	}
}

// Serve runs until stop; it is the goroutine of one web.
func (w *Server) Serve() {
	if err := w.server.Serve(w); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
		w.pages.Log.Error("web server ended", "err", err)
	}
}

// Take is [front.Port.Lend].
func (w *Server) Take(c *front.LentConn) {
	if a, ok := w.pages.Handlers[c.Route()].(*Handler); ok {
		if _, ok := a.Next.(duplexHandler); ok {
			c.HalfClosed = make(chan struct{})
		}
	}
	w.put(c)
}

type connKey struct{}

func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// lentOf is the connection of a request, nil for one that no loop has lent.
func lentOf(r *http.Request) *front.LentConn {
	lent, _ := r.Context().Value(connKey{}).(*front.LentConn)
	return lent
}

// follow tells a lent connection what net/http does with it.
func (w *Server) follow(c net.Conn, s http.ConnState) {
	lent, ok := c.(*front.LentConn)
	if !ok {
		return
	}
	switch s {
	case http.StateIdle:
		lent.Answered()
	case http.StateHijacked:
		lent.Tunnel()
	}
}

// Stop waits for answers under way, until ctx ends.
func (w *Server) Stop(ctx context.Context) {
	_ = w.server.Shutdown(ctx)
	_ = w.server.Close()
	w.Close()
	w.discard()
}

// ServeHTTP implements [http.Handler].
func (w *Server) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	lent := lentOf(r)
	r.RemoteAddr = lent.Client.String()
	w.pages.serve(rw, r, lent.Route())
}
