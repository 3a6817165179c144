package gateway

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/nethttp"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/service/directory"
	"github.com/kzfast/kzfast/internal/session"
)

// buildBridge makes the route of the bridge pages, `/?.kr=NAME` on every authority
// (protocol.md §1.9), from a directory. 'kzfast init' makes one.
func (g *Gateway) buildBridge() (*front.Route, error) {
	dir := g.cfg.Gateway.BridgeDirectory
	if dir == "" {
		return nil, nil
	}
	h, err := directory.New(directory.Options{Dir: dir, MIME: map[string]string{"html": "text/html"}})
	if err != nil {
		return nil, fmt.Errorf("kz:bridge.directory: %w", err)
	}
	r := &front.Route{Route: session.Route{Name: "bridge", Path: "/"}, HTTP: true, Origins: &origin.Policy{Open: true}}
	g.pages.Handlers[r], g.traffic.ServiceOf[&r.Route] = bridge{h}, nil
	return r, nil
}

// A bridge serves NAME.html of its directory for `.kr=NAME`.
type bridge struct{ pages http.Handler }

// ServeHTTP implements [http.Handler].
func (b bridge) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	name := r.URL.Query().Get(".kr")
	if name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789") != "" {
		nethttp.Page(rw, http.StatusNotFound)
		return
	}
	if name == "xsc" || name == "xsp" {
		rw.Header().Set("Cache-Control", "private, must-revalidate")
	}
	page := *r
	page.URL = &url.URL{Path: "/" + name + ".html"}
	b.pages.ServeHTTP(rw, &page)
}
