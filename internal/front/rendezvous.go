package front

import (
	"errors"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A TunnelAcceptor accepts the reverse tunnels that gateways behind a firewall open to a rendezvous endpoint. These
// connections do not count as clients: a member that is draining or full still accepts them, because its existing
// clients depend on them.
type TunnelAcceptor interface {
	// Meet accepts t as a reverse tunnel and returns the handler for its events, or nil to close it. At a WebSocket route,
	// the handshake is already complete.
	Meet(t session.Transport) session.Handler
	// Subprotocol returns the subprotocol to select when the peer offers it.
	Subprotocol() string
}

var errCrossOrigin = &http1.StatusError{Status: 403, Err: errors.New("pages of other sites cannot open a tunnel")}

// isCrossOrigin reports whether a page of another site has made the request.
func isCrossOrigin(r *http1.Request) bool {
	origin, ok := r.Header("Origin")
	return ok && !strings.EqualFold(hostOf(string(origin)), hostOf("//"+string(r.Authority)))
}

// acceptTunnel completes the WebSocket handshake with which a gateway behind a firewall opens a reverse tunnel.
func (x *exchange) acceptTunnel(req *request) outcome {
	if x.w.endsDryRun(req.route, &req.Request) {
		return ended
	}
	route, r, early := req.route, req.Head, req.early()
	w, protocol := x.w, route.Meeting.Subprotocol()
	a := wsproto.Answer{Protocol: firstSubprotocol(headers.Offered(r), func(name string) bool { return name == protocol }), Server: w.server(route), Date: w.Date()}
	w.Out = a.Append(w.Out[:0], r)
	x.served(&w.res.delivery, 101, 0, true)
	x.t.Write(w.Out)
	h := route.Meeting.Meet(x.t)
	if h == nil {
		x.end()
		return ended
	}
	x.t.SetHandler(h)
	if len(early) > 0 {
		h.Data(early)
	}
	x.recycle() // This comes last, because early may point into a buffer of x.
	return ended
}

// hostOf returns a URL's host without the port. KAAZING Gateway sends the endpoint itself as Origin, with any scheme.
func hostOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
