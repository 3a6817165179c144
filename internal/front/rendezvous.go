package front

import (
	"errors"
	"net/url"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A TunnelAcceptor accepts the reverse tunnels that gateways behind a firewall open to a rendezvous endpoint. These
// connections do not count as clients: a member that is draining or full still accepts them, because its existing
// clients depend on them.
type TunnelAcceptor interface {
	// AcceptTunnel accepts t as a reverse tunnel and returns the handler for its events, or nil to close it. At a
	// WebSocket route, the handshake is already complete.
	AcceptTunnel(t session.Transport) session.Handler
	// Subprotocol returns the subprotocol to select when the peer offers it.
	Subprotocol() string
}

var errCrossOrigin = &http1.StatusError{Status: 403, Err: errors.New("pages of other sites cannot open a tunnel")}

// isCrossOrigin reports whether the request's Origin header names another host than the request itself does.
func isCrossOrigin(r *http1.Request) bool {
	origin, ok := r.Header("Origin")
	return ok && !strings.EqualFold(hostOf(string(origin)), hostOf("//"+string(r.Authority)))
}

// A rendezvous is a WebSocket endpoint at which gateways behind a firewall open reverse tunnels.
type rendezvous struct {
	w        *Worker
	acceptor TunnelAcceptor
}

// accept completes an admitted handshake, and hands the connection over to the acceptor.
func (z rendezvous) accept(c upgrader, req *request) outcome {
	if z.w.endsDryRun(req.route, &req.Request) {
		return ended
	}
	t, route, r, early := req.Client, req.route, req.Head, req.early()
	w, protocol := z.w, z.acceptor.Subprotocol()
	a := wsproto.Answer{
		Protocol: websocket.FirstSubprotocol(headers.Offered(r), func(name string) bool { return name == protocol }),
		Server:   w.server(route), Date: w.Date(), IsKaazing: w.options.KaazingReason,
	}
	w.Out = a.Append(w.Out[:0], r)
	c.served(&w.res.delivery, 101, 0, true)
	t.Write(w.Out)
	h := z.acceptor.AcceptTunnel(t)
	if h == nil {
		c.end()
		return ended
	}
	t.SetHandler(h)
	if len(early) > 0 {
		h.Data(early)
	}
	c.recycle() // Recycle last, because early may point into the connection's buffer.
	return ended
}

// hostOf returns a URL's host without the port. Only hosts are compared, because KAAZING Gateway sends the endpoint's
// own URL as Origin, with any scheme.
func hostOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
