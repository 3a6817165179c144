package httpproxy

import (
	"bytes"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A requestInfo is what the proxy needs to know of a request in order to handle its response.
type requestInfo struct {
	at              time.Time // at is when a backend was selected for the request.
	bodyAt          time.Time // bodyAt is when the client last sent part of the body.
	queued          time.Time // queued is when the request first waited for a free backend, or zero.
	head            bool      // The method is HEAD, so the response has no body.
	http10          bool      // The client uses HTTP/1.0, so the response must not be chunked.
	expectsContinue bool      // The client waits for 100 Continue before it sends its body.
	continueSent    bool      // The client has been sent 100 Continue.
	noRetry         bool      // The request must not be sent twice.
	grpc            bool      // The request is a gRPC call.
	refusals        uint8     // refusals counts how often a gRPC backend has refused the call.
	isResent        bool      // The request has been retried because of a response status.
	hasToken        bool      // The client's subprotocols included a login token.
	upgrade         string    // upgrade lists the protocols that the backend may switch to, or is empty.
	key             string    // key is the Sec-WebSocket-Key, or "" unless there is exactly one.

	deathCheck deathCheck

	cookie upstream.CookieRequest
	hints  LocationHints
	login  headers.Login // login is the user for Options.Request. It is also saved for an unsent request, in case a reload needs it.
}

// waited returns how long the client has waited for the backend, without the time of its own upload.
func (c *connection) waited() time.Duration {
	if c.req.bodyAt.After(c.req.at) {
		return c.w.Loop.Now().Sub(c.req.bodyAt)
	}
	return c.w.Loop.Now().Sub(c.req.at)
}

// appendRequest appends the request head to send to the backend of c, and records in c.req what is needed to handle the
// response.
func (s *acceptHandler) appendRequest(dst []byte, c *connection, r *http1.Request) []byte {
	h, v, b, a := s.h, c.requester, c.backend, &c.req
	req := v.Request()
	*a = requestInfo{at: v.Worker().Loop.Now(), head: string(req.Method) == "HEAD", http10: r.Minor == 0, expectsContinue: r.Expect100, noRetry: !req.CanRetry()}
	a.hints, a.cookie.OverTLS = s.hintsOf(req, r), req.Secure
	if h.o.Upstream.Cookie != nil {
		a.cookie = h.upstreams.CookieRequestOf(req)
	}
	dst = append(append(dst, req.Method...), ' ')
	dst = b.appendPath(dst, &s.accept, req.Subpath)
	if i := bytes.IndexByte(r.Target, '?'); i >= 0 {
		dst = append(dst, r.Target[i:]...)
	}
	dst = append(dst, " HTTP/1.1\r\n"...)
	listed := r.ConnectionOptions()
	if !a.http10 && http1.ListHas(listed, "upgrade") {
		a.upgrade = offeredProtocols(r)
	}
	listed = headers.Listed(listed)
	public, secure := req.Host, req.Secure
	if h.o.PublicHost || h.o.Forwarded == mode.Inject {
		c.public = append(c.public, public...)
	}
	named, trailers, needsConnection := false, false, a.upgrade != ""
	protocols, hasToken := s.protocolsWithoutToken(r)
	a.hasToken = hasToken
	upgrade, key, keys := a.upgrade, []byte(nil), 0
	fields := s.receivedFields(req)
	var chains []http1.Field // chains is set if trusted proxies have added forwarding headers, which are then extended.
	for rest := fields; len(rest) > 0; rest = rest[1:] {
		if dst, rest = h.selection.AppendOrdinary(dst, rest, listed); len(rest) == 0 {
			break
		}
		name, value := rest[0].Name, rest[0].Value
		if headers.IsForwarding(name) {
			chains = fields
		}
		switch len(name) {
		case len("TE"):
			if http1.EqualFold(name, "TE") {
				trailers = trailers || http1.ListHas(value, "trailers")
				continue
			}
		case len("Host"):
			if http1.EqualFold(name, "Host") {
				named = true
				if value = public; !h.o.PublicHost || b.OwnHost {
					value = b.authority
				}
			}
		case len("Upgrade"):
			if upgrade != "" && http1.EqualFold(name, "Upgrade") {
				dst, upgrade = headers.AppendLine(dst, name, upgrade), "" // The first Upgrade line gets the whole list.
			}
		case len("Connection"):
			if needsConnection && http1.EqualFold(name, "Connection") {
				dst, needsConnection = headers.AppendLine(dst, name, "Upgrade"), false
			}
		case len("Sec-WebSocket-Key"):
			if a.upgrade != "" && http1.EqualFold(name, "Sec-WebSocket-Key") {
				key = value
				keys++
			}
		case len(headers.Protocol):
			if hasToken && http1.EqualFold(name, headers.Protocol) {
				if value, protocols = protocols, nil; len(value) == 0 { // The first line gets the whole list.
					continue
				}
			}
		}
		dst = h.selection.AppendField(dst, http1.Field{Name: name, Value: value}, listed)
	}
	if keys == 1 {
		a.key = string(key)
	}
	switch {
	case named:
	case h.o.PublicHost && !b.OwnHost && len(r.Authority) > 0: // The host comes from an absolute-form target, which has been validated.
		dst = headers.AppendLine(dst, "Host", public)
	default:
		dst = headers.AppendLine(dst, "Host", b.Connect.Host)
	}
	a.grpc = (trailers || b.isGRPC) && isGRPC(r)
	if trailers {
		dst = append(dst, "TE: trailers\r\n"...)
	}
	if h.o.Forwarded == mode.Inject {
		dst = h.injected.AppendLines(dst, &headers.Client{
			Addr: v.RemoteAddr().Addr(), Local: v.LocalAddr().Addr(), Host: public, Secure: secure, Relayed: s.relayed(r), Received: chains,
		})
	}
	if h.o.Request.NeedsLogin() || !c.connected || b.isGRPC {
		a.login = headers.LoginOf(req.Principal, req.Roles, req.TokenClaims)
	}
	dst = h.o.Request.AppendAdded(dst, a.login)
	if h.o.Request.NeedsSource() {
		dst = c.appendSource(dst)
	}
	dst = h.appendVia(dst)
	if a.upgrade == "" && h.o.NoKeepAlive {
		dst = append(dst, "Connection: close\r\n"...)
	}
	return append(dst, '\r', '\n')
}

// newSelection returns the choice of headers for a backend, given the value of use-forwarded and the header rules. Its
// special names include those that appendRequest changes or inspects.
func newSelection(o *Options, forwarded mode.Forwarded, edit *headers.Edit) *headers.Selection {
	s := headers.Selection{Hop: headers.RequestHop, Hidden: o.Hidden, Rewrite: o.Upstream.Sticky.ForBackend}
	s.Withholds = func(name []byte) bool {
		return !forwards(forwarded, name) || edit.Drops(name) || o.Relayed != "" && headers.Alike(name, o.Relayed)
	}
	s.Special.Add("TE", "Host", "Sec-WebSocket-Key", headers.Protocol, o.Relayed, o.Upstream.Sticky.SessionHeader)
	s.Special.Add(edit.Reserved()...)
	s.Special.AddForwarding()
	return headers.NewSelection(s)
}

// relayed reports whether another member has relayed the request.
func (s *acceptHandler) relayed(r *http1.Request) bool {
	return s.h.o.Relayed != "" && r.Count(s.h.o.Relayed) > 0
}
