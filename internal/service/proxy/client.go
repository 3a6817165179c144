package proxy

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// Forwarding says how much of a client's request goes into the handshake with a WebSocket backend. The zero value
// forwards nothing.
type Forwarding struct {
	Client     bool // Client forwards the path, query and headers of the client's request.
	PublicHost bool // PublicHost also forwards the client's Host header, instead of naming the backend.
	// NoOrigin withholds the Origin header, which the next gateway would not know. A request for which IsUnchecked
	// reports true then loses its credentials too, because the backend cannot tell that its page is a foreign one.
	NoOrigin    bool
	IsUnchecked func(r *session.Request) bool
	// KeepsForwarded passes on an outer gateway's description of the client.
	KeepsForwarded bool
	// NoConventions treats the special query parameters and the X-Origin header of KAAZING's client libraries as
	// ordinary data: the gateway ignores them, and forwards them to the backend.
	NoConventions bool
	// Hidden reports whether a cookie is withheld from backends; nil hides none.
	Hidden func(name []byte) bool
	// RequestIDHeader names the header that carries the request ID to the backend, even if nothing else is forwarded.
	// If the name is empty, no ID is sent.
	RequestIDHeader string
}

// A clientRequest is the part of a client's request that is forwarded to backends.
type clientRequest struct {
	host           string // host is the Host header to send, or "" for the backend's own name.
	subpath, query string
	lines          []byte         // lines are the header lines, before [Options.Request] edits them. They are nil if the request is not forwarded.
	login          *headers.Login // login is nil unless the backend is told who has logged in.
	addr           netip.Addr     // addr is the client's address. It is zero after an upgrade from a release that did not save it.
	accept         string         // accept is the path of the accept URI that the client has used.
	id             *http1.Field   // id is the header with the request ID, or nil.
}

// clone returns a copy of q that outlives the handshake. q may be nil.
func (q *clientRequest) clone() *clientRequest {
	if q == nil {
		return nil
	}
	c := *q
	c.lines = bytes.Clone(q.lines)
	return &c
}

// tellsBackendOf reports whether any part of r goes into handshakes with backends, such as its path, headers or user.
func (s *Service) tellsBackendOf(r *session.Request) bool {
	return r.Fields != nil && s.o.Forwarding.Client || s.o.Request.NeedsSource() || s.forwardsLogin(r) || s.forwardsID(r)
}

func (s *Service) forwardsLogin(r *session.Request) bool {
	return r.Principal != "" && s.o.Request.NeedsLogin()
}

func (s *Service) forwardsID(r *session.Request) bool {
	return r.ID != "" && s.o.Forwarding.RequestIDHeader != ""
}

// describeRequest copies into q, which has its header lines already, the other parts of r that backends get.
func (s *Service) describeRequest(q *clientRequest, client netip.Addr, r *session.Request) {
	f := &s.o.Forwarding
	q.addr, q.accept = client, r.Accept
	if q.lines != nil {
		q.subpath, q.query = string(r.Subpath), f.stripGatewayParams(r.Query)
		if f.PublicHost {
			q.host = string(r.Host)
		}
	}
	if s.forwardsID(r) {
		q.id = &http1.Field{Name: []byte(f.RequestIDHeader), Value: []byte(r.ID)}
	}
	if s.forwardsLogin(r) {
		q.login = new(headers.LoginOf(r.Principal, r.Roles, r.TokenClaims))
	}
}

// appendLines appends the header lines of r that are for the backend, and the forwarding headers.
func (s *Service) appendLines(dst []byte, client netip.Addr, r *session.Request) []byte {
	if s.o.HTTPProxy != nil {
		return s.o.HTTPProxy.AppendHandshakeLines(dst, r)
	}
	f := &s.o.Forwarding
	if s.selection.Load() == nil {
		s.selection.Store(f.selection(&s.o.Upstream.Sticky))
	}
	dst = s.selection.Load().AppendLines(dst, r.Fields)
	switch _, hasOrigin := http1.Find(r.Fields, "Origin"); {
	case f.NoOrigin:
		if f.IsUnchecked(r) {
			dst = headers.AppendExcept(dst[:0], dst, func(name []byte) bool { return headers.IsCredential(string(name)) })
		}
	case !hasOrigin && len(r.Origin) > 0 && !r.IsOriginClaimed: // The client has named its origin by other means than the Origin header.
		dst = http1.AppendField(dst, "Origin", r.Origin)
	}
	return headers.InHandshake.AppendLines(dst, new(f.describe(client, r)))
}

// describe returns what the forwarding headers say about the client of r.
func (f *Forwarding) describe(client netip.Addr, r *session.Request) headers.Client {
	c := headers.Client{Addr: client, Host: r.Host, Secure: r.Secure, Received: r.Fields}
	if !f.KeepsForwarded {
		return c
	}
	if host, _ := http1.Find(r.Fields, headers.ForwardedHost); http1.IsAuthority(host) {
		c.Host = host
	}
	if proto, ok := http1.Find(r.Fields, headers.ForwardedProto); ok {
		c.Secure = http1.IsOneOf(proto, "https", "wss")
	}
	if chain, ok := http1.Find(r.Fields, headers.ForwardedFor); ok && c.Addr.WithZone("").IsUnspecified() { // A pipe has no addresses.
		_, last := headers.CutLastElement(chain)
		c.Addr, _ = netip.ParseAddr(string(last))
	}
	return c
}

// selection returns the choice of headers for a backend. It withholds those that belong to the handshake, to a body or
// to the gateway's own protocols, and those that the gateway replaces.
func (f *Forwarding) selection(sticky *upstream.Sticky) *headers.Selection {
	prefixes := []string{"Sec-WebSocket-", "X-WebSocket-", "Kz-", "Proxy-Connection"}
	names := []string{"Host", "Content-Type", "Expect", "X-Accept-Commands", "X-Sequence-No", "X-Next-Protocol"}
	if !f.NoConventions {
		prefixes = append(prefixes, "X-Origin")
	}
	if f.NoOrigin {
		names = append(names, "Origin")
	}
	s := headers.Selection{Hop: headers.HandshakeHop, NoUnderscores: true, Hidden: f.Hidden, Rewrite: sticky.ForBackend}
	s.Withholds = func(name []byte) bool {
		hasPrefix := func(prefix string) bool { return http1.HasPrefix(name, prefix) }
		return slices.ContainsFunc(prefixes, hasPrefix) || http1.IsOneOf(name, names...) || headers.InHandshake.Replaces(name)
	}
	s.Special.AddPrefixes(prefixes...)
	s.Special.Add(names...)
	s.Special.Add(sticky.SessionHeader)
	s.Special.AddForwarding()
	return headers.NewSelection(s)
}

// stripGatewayParams returns query without the parameters that are meant for the gateway itself (protocol.md §0).
func (f *Forwarding) stripGatewayParams(query []byte) string {
	if !bytes.HasPrefix(query, []byte(".k")) && !bytes.Contains(query, []byte("&.k")) {
		return string(query)
	}
	var kept []string
	for pair := range strings.SplitSeq(string(query), "&") {
		name, _, _ := strings.Cut(pair, "=")
		isLeftToBackend := f.NoConventions && !slices.Contains(ownParams, name)
		if !strings.HasPrefix(name, ".k") || isLeftToBackend {
			kept = append(kept, pair)
		}
	}
	return strings.Join(kept, "&")
}

// ownParams are the query parameters that kzfast's clients and balancers address to the gateway. They are stripped even
// with NoConventions.
var ownParams = []string{".kl", ".kh", ".kmove", ".kback", ".kpos", ".kresume"}

// ownLines are the header lines of a handshake that does not forward the client's request.
var ownLines = []byte(websocket.AgentLine)

// noRequest stands for a request of which nothing is forwarded.
var noRequest clientRequest

// applyTo copies the client's host and path from q, which may be nil, into the backend handshake h, and appends its
// headers to h.Lines. d has the defaults. The header rules in edit are applied anew each time, so that rules changed by a
// reload hold when the client moves to another backend.
func (q *clientRequest) applyTo(h *wsproto.Handshake, d *session.Dialing, edit *headers.Edit) {
	hasSource := q != nil && edit.NeedsSource()
	q = cmp.Or(q, &noRequest)
	lines := ownLines
	if q.lines != nil {
		h.Host, h.Target, lines = d.Host, q.target(d.Target), q.lines
		if q.host != "" && !d.OwnHost {
			h.Host = q.host
		}
	}
	// An emulated client may have sent a request ID of its own in its enveloped request.
	h.Lines = headers.AppendExcept(h.Lines, lines, func(name []byte) bool {
		return edit.Drops(name) || q.id != nil && headers.Alike(name, q.id.Name)
	})
	if q.id != nil && !edit.Drops(q.id.Name) {
		h.Lines = http1.AppendField(h.Lines, q.id.Name, q.id.Value)
	}
	var login headers.Login
	if q.login != nil {
		login = *q.login
	}
	h.Lines = edit.AppendAdded(h.Lines, login)
	if hasSource {
		path, _, _ := strings.Cut(d.Target, "?")
		h.Lines = edit.AppendSourceLines(h.Lines, headers.Source{Addr: q.addr, Prefix: headers.StrippedPrefix(q.accept, path)})
	}
}

// target appends the client's path and query to those of the connect URI.
func (q *clientRequest) target(connect string) string {
	path, query, _ := strings.Cut(connect, "?")
	path = cmp.Or(path, "/")
	switch below := q.subpath; {
	case below == "":
	case below[0] == ';', below[0] == '&':
		path += below
	case below[0] == '%' && !strings.HasSuffix(q.accept, "/") && !strings.HasSuffix(path, "/"):
		path += below
	default:
		path = strings.TrimSuffix(path, "/") + "/" + strings.TrimPrefix(below, "/")
	}
	if query != "" && q.query != "" {
		query += "&"
	}
	query += q.query
	if query != "" {
		path += "?" + query
	}
	return path
}
