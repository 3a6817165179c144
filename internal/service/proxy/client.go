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
	fields         []http1.Field  // fields is nil if the client's request is not forwarded.
	login          *headers.Login // login is nil unless the backend is told who has logged in.
	addr           netip.Addr     // addr is the client's address. It is zero after an upgrade from a release that did not save it.
	accept         string         // accept is the path of the accept URI that the client has used.
	id             *http1.Field   // id is the header with the request ID, or nil.
}

// clientRequestOf copies the parts of r that go into handshakes with backends, such as the path, headers and user. It
// returns nil if the configuration forwards none of them.
func (s *Service) clientRequestOf(client netip.AddrPort, r *session.Request) (q *clientRequest) {
	if r.Fields != nil && s.o.Forwarding.Client {
		q = s.o.Forwarding.requestOf(r)
		if s.o.HTTPProxy != nil {
			q.fields = s.httpProxyFields(r)
		} else {
			q.fields = s.o.Forwarding.fieldsOf(r)
		}
		for i, f := range q.fields {
			q.fields[i].Value = s.o.Upstream.Sticky.ForBackend(f)
		}
	}
	edit := s.o.Request
	needsLogin := r.Principal != "" && edit.NeedsLogin()
	hasID := r.ID != "" && s.o.Forwarding.RequestIDHeader != ""
	if q == nil {
		if !needsLogin && !edit.NeedsSource() && !hasID {
			return nil
		}
		q = new(clientRequest)
	}
	q.addr, q.accept = client.Addr(), r.Accept
	if hasID {
		q.id = &http1.Field{Name: []byte(s.o.Forwarding.RequestIDHeader), Value: []byte(r.ID)}
	}
	if needsLogin {
		login := headers.LoginOf(r.Principal, r.Roles, r.TokenClaims)
		q.login = &login
	}
	return q
}

// requestOf copies the host, path and query of the request r of a client.
func (f *Forwarding) requestOf(r *session.Request) *clientRequest {
	q := &clientRequest{subpath: string(r.Subpath), query: f.stripGatewayParams(r.Query)}
	if f.PublicHost {
		q.host = string(r.Host)
	}
	return q
}

// fieldsOf copies the fields of r that are for the backend, and adds the forwarding headers.
func (f *Forwarding) fieldsOf(r *session.Request) (fields []http1.Field) {
	add := func(name string, value []byte) {
		fields = append(fields, http1.Field{Name: []byte(name), Value: value})
	}
	listed := http1.ConnectionOptions(r.Fields)
	hasOrigin := false
	for _, field := range r.Fields {
		switch {
		case http1.EqualFold(field.Name, "Cookie"):
			if f.Hidden != nil {
				field.Value = http1.WithoutCookies(field.Value, f.Hidden)
			}
			if len(field.Value) == 0 {
				continue
			}
		case http1.EqualFold(field.Name, "Origin"):
			hasOrigin = true
		}
		if !f.isGatewayField(field.Name) && !headers.HandshakeHop.Ends(field.Name, listed) && !headers.InHandshake.Replaces(field.Name) {
			add(string(field.Name), bytes.Clone(field.Value))
		}
	}
	if !hasOrigin && len(r.Origin) > 0 && !r.IsOriginClaimed { // The client has named its origin by other means than the Origin header.
		add("Origin", bytes.Clone(r.Origin))
	}
	if f.NoOrigin {
		isUnchecked := f.IsUnchecked(r)
		fields = slices.DeleteFunc(fields, func(field http1.Field) bool {
			return http1.EqualFold(field.Name, "Origin") || isUnchecked && headers.IsCredential(string(field.Name))
		})
	}
	return headers.InHandshake.AppendFields(fields, f.describe(r))
}

// describe returns what the forwarding headers say about the client of r.
func (f *Forwarding) describe(r *session.Request) *headers.Client {
	c := &headers.Client{Addr: r.Client.RemoteAddr().Addr(), Host: r.Host, Secure: r.Secure, Received: r.Fields}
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

// isGatewayField reports whether a request header is withheld from the backend because it belongs to the handshake, to
// a body or to the gateway's own protocols. Names with an underscore are withheld too, since CGI and WSGI confuse "_"
// with "-".
func (f *Forwarding) isGatewayField(name []byte) bool {
	for _, prefix := range [...]string{"Sec-WebSocket-", "X-WebSocket-", "Kz-", "Proxy-Connection"} {
		if http1.HasPrefix(name, prefix) {
			return true
		}
	}
	isKaazingOrigin := !f.NoConventions && http1.HasPrefix(name, "X-Origin")
	return bytes.IndexByte(name, '_') >= 0 || isKaazingOrigin ||
		http1.IsOneOf(name, "Host", "Content-Type", "Expect", "X-Accept-Commands", "X-Sequence-No", "X-Next-Protocol")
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

// ownFields are the header fields of a handshake that does not forward the client's request.
var ownFields = []http1.Field{{Name: []byte("User-Agent"), Value: []byte(http1.Agent)}}

// applyTo copies the client's host, path and headers from q, which may be nil, into the backend handshake h. d has the
// defaults. The header rules in edit are applied anew each time, so that rules changed by a reload hold when the client
// moves to another backend.
func (q *clientRequest) applyTo(h *wsproto.Handshake, d *session.Dialing, edit *headers.Edit) {
	h.Headers = ownFields
	if q != nil && q.fields != nil {
		h.Host, h.Target, h.Headers = d.Host, q.target(d.Target), q.fields
		if q.host != "" && !d.OwnHost {
			h.Host = q.host
		}
	}
	if q != nil && q.id != nil { // Replace any request ID that an emulated client has sent in its enveloped request.
		others := slices.DeleteFunc(slices.Clone(h.Headers), func(f http1.Field) bool { return headers.Alike(f.Name, q.id.Name) })
		h.Headers = append(others, *q.id)
	}
	if edit == nil {
		return
	}
	var login headers.Login
	if q != nil && q.login != nil {
		login = *q.login
	}
	var source []http1.Field
	if q != nil {
		path, _, _ := strings.Cut(d.Target, "?")
		source = edit.SourceFields(headers.Source{Addr: q.addr, Prefix: headers.StrippedPrefix(q.accept, path)})
	}
	h.Headers = append(edit.Apply(slices.Clone(h.Headers), login), source...)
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
