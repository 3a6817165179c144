package admin

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A call is a connection between members that knows whether the other end has proved a
// key of the cluster. Any other connection has no proof.
type call interface {
	Private() bool
}

type provenKey struct{}

// proven tells whether a request may have everything: it comes from an operator, or from
// a member that has a key of the cluster.
func proven(ctx context.Context) bool {
	p, among := ctx.Value(provenKey{}).(bool)
	return p || !among
}

// open are the paths of this member that need no key. They tell of no client and change
// nothing.
var open = []string{"/api/v1/pulse", "/api/v1/services", "/api/v1/balancer", "/api/v1/timeseries"}

// ServeMembers answers other members until l is closed. They ask on behalf of their
// operators, whom they name in headers. A member without a key of the cluster learns the
// figures, services and balancers of this one.
func (s *Server) ServeMembers(l net.Listener) error {
	server := http.Server{
		ErrorLog:          slog.NewLogLogger(s.o.Logger.Handler(), slog.LevelDebug),
		ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			known, ok := c.(call)
			return context.WithValue(ctx, provenKey{}, ok && known.Private())
		},
		Handler: http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			o := api.Introduced(r.Header)
			if !proven(r.Context()) {
				o.Role = api.Viewer
				if !slices.Contains(open, r.URL.Path) {
					api.Refuse(rw, &api.Problem{
						Status: http.StatusForbidden, Title: "the cluster has no key, so members do not accept this request from each other",
						Detail: "generate one with kzfast keys --make FILE and set it as <kz:key-file> on every member, or run kzfast commandcenter on this member's machine",
					})
					return
				}
			}
			s.api.ServeHTTP(rw, r.WithContext(access.As(r.Context(), o)))
		}),
	}
	s.o.Listeners.Watch(&server)
	return server.Serve(l)
}
