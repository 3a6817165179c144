// Package nethttp answers plain HTTP requests with net/http, on connections that the event loops lend it: the few
// that are rare or large.
package nethttp

import (
	"log/slog"
	"net/http"
	"net/url"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/report"
)

// Pages answer by the services of one gateway.
type Pages struct {
	Log      *slog.Logger
	Access   report.AccessLog
	Server   string                        // header; "" for none
	Handlers map[*front.Route]http.Handler // of routes with HTTP
	Requests *Requests                     // of all generations
}

// serve answers by the service of route.
func (p *Pages) serve(rw http.ResponseWriter, r *http.Request, route *front.Route) {
	if !r.ProtoAtLeast(1, 1) {
		rw.Header().Set("Connection", "close") // whatever it asks for (protocol.md §1.6)
	}
	if p.Server != "" {
		rw.Header().Set("Server", p.Server)
	}
	complete := false // the handler has not panicked, which is how it aborts a response
	defer func() {
		if !complete && !r.ProtoAtLeast(1, 1) { // no last chunk is missing
			lentOf(r).Abort()
		}
	}()
	p.follow(rw, r, route, func(rw http.ResponseWriter, r *http.Request) {
		if a, ok := p.Handlers[route].(*Handler); !ok || !a.Plain {
			asMeant(r, lentOf(r))
		}
		p.Handlers[route].ServeHTTP(rw, r)
	})
	complete = true
}

// asMeant gives r the method and path that its client could not send in the usual way.
func asMeant(r *http.Request, lent *front.LentConn) {
	r.Method = lent.Method
	if u, err := url.ParseRequestURI(lent.Path); err == nil && u.Path != r.URL.Path {
		u.RawQuery = r.URL.RawQuery
		r.URL, r.RequestURI = u, u.RequestURI()
	}
}
