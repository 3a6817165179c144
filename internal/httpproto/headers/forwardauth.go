package headers

import (
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// An AuthRequest describes a client's request to an authentication server, in the fields that Traefik's ForwardAuth and
// Caddy's forward_auth send. Its slices are borrowed.
type AuthRequest struct {
	Method, Host []byte
	Path, Query  []byte // as the client has sent them
	Secure       bool
	Addr         netip.Addr
	Received     []http1.Field
	Identity     []string // the fields in which the authentication server returns the client's identity
}

var (
	nameMethod, nameURI = []byte("X-Forwarded-Method"), []byte("X-Forwarded-Uri")
	nameProto, nameHost = []byte(ForwardedProto), []byte(ForwardedHost)
	nameFor, nameRealIP = []byte(ForwardedFor), []byte(RealIP)
)

// AppendFields appends the fields of the subrequest to dst. The values that it has to compose are appended to text.
func (r *AuthRequest) AppendFields(dst []http1.Field, text []byte) ([]http1.Field, []byte) {
	listed := http1.ConnectionOptions(r.Received)
	for _, f := range r.Received {
		if !HandshakeHop.Ends(f.Name, listed) && !describesRequest(f.Name) && !isForOriginServer(f.Name) && !r.claimsIdentity(f.Name) {
			dst = append(dst, f)
		}
	}
	start := len(text)
	if text = append(text, r.Path...); len(r.Query) > 0 {
		text = append(append(text, '?'), r.Query...)
	}
	uriEnd := len(text)
	text = append(text, (&Client{Secure: r.Secure}).proto()...)
	protoEnd := len(text)
	text = bare(r.Addr).AppendTo(text)
	dst = append(dst,
		http1.Field{Name: nameMethod, Value: r.Method}, http1.Field{Name: nameProto, Value: text[uriEnd:protoEnd]},
		http1.Field{Name: nameHost, Value: r.Host}, http1.Field{Name: nameURI, Value: text[start:uriEnd]})
	if addr := text[protoEnd:]; len(addr) > 0 {
		dst = append(dst, http1.Field{Name: nameFor, Value: addr}, http1.Field{Name: nameRealIP, Value: addr})
	}
	return dst, text
}

// claimsIdentity reports whether name is one of r.Identity and not a credential. An authentication server that echoed
// such a field would confirm an identity that the client made up.
func (r *AuthRequest) claimsIdentity(name []byte) bool {
	for _, own := range r.Identity {
		if Alike(name, own) {
			return !IsCredential(own)
		}
	}
	return false
}

// describesRequest reports whether an authentication server may trust the field as the proxy's description of the
// request or its client. Authelia and Authentik read X-Original-URL, and oauth2-proxy reads X-Real-IP.
func describesRequest(name []byte) bool {
	const original = "X-Original-"
	return DescribesClient(name) || len(name) >= len(original) && Alike(name[:len(original)], original)
}

// isForOriginServer reports whether a request header must be withheld from an authentication server, because it
// concerns the requested resource or is one of the gateway's own Kz- headers. A precondition such as If-None-Match, for
// example, could turn that server's 200 into 304 or 412.
func isForOriginServer(name []byte) bool {
	return http1.IsOneOf(name, "Host", "Expect", "Range") || http1.HasPrefix(name, "If-") || http1.HasPrefix(name, "Kz-")
}

// IsCredential reports whether a client proves its identity by the field with that name.
func IsCredential(name string) bool { return Alike(name, "Authorization") || Alike(name, "Cookie") }

// Replace removes the fields that are [Alike] name, and appends the fields of trusted that have this name. It also
// removes name from Connection, so that the sender cannot get the new fields stripped as hop-by-hop. It overwrites
// fields.
func Replace(fields []http1.Field, name string, trusted []http1.Field) []http1.Field {
	fields = slices.DeleteFunc(fields, func(f http1.Field) bool { return Alike(f.Name, name) })
	for i := range fields {
		if f := &fields[i]; http1.EqualFold(f.Name, "Connection") {
			f.Value = http1.WithoutToken(f.Value, name)
		}
	}
	for _, f := range trusted {
		if http1.EqualFold(f.Name, name) {
			fields = append(fields, f)
		}
	}
	return fields
}
