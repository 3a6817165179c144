package balance

import "bytes"

// Kind is the way a client speaks to the balancer (protocol.md §0).
type Kind uint8

// The client kinds.
const (
	KindP Kind = iota // plain RFC 6455: Location of a 302
	KindL             // plain with .kl=Y: in-band directive, also in the extended handshake
	KindE             // WSE create or its /;e/cookies pre-flight
	KindH             // plain HTTP, EventSource among it
)

// Form is option balancer.location: how the Location of kind P is written.
type Form uint8

// The forms. FormAuto must be resolved by [Form.For].
const (
	FormAuto     Form = iota
	FormHTTP          // http://member/path, as KAAZING Gateway
	FormWS            // ws://member/path
	FormRelative      // //member/path
)

// For resolves FormAuto by the request's User-Agent (protocol.md §4.6): the
// Python library "websockets" follows ws addresses only, everyone else gets http.
func (f Form) For(userAgent []byte) Form {
	if f != FormAuto {
		return f
	}
	if bytes.Contains(userAgent, []byte("websockets/")) {
		return FormWS
	}
	return FormHTTP
}

// A Redirect is the part of a request that may shape the address it is sent to.
type Redirect struct {
	Kind Kind
	Form Form // of kind P; FormAuto is FormHTTP
	// KeepQuery is balancer.location.query=keep for kind P: the query
	// follows, without tokens reserved for the protocol.
	KeepQuery bool
	// Subpath follows the target's path. It is part of a request target that has been parsed, and begins with a slash.
	Subpath []byte
	// Path is "/;e/cookies" or that of a create, such as "/;e/ctm", for KindE.
	Path []byte
	// Query is the raw query of the request, without the question mark.
	Query []byte
}

// AppendURI appends the address r's client is sent to: the value of Location,
// or the URI behind U+F0FF R. The host comes from the target alone; what is
// copied from the request's query is percent-encoded where it could end a header
// line. Nothing is allocated beyond growing dst.
func (t *Target) AppendURI(dst []byte, r *Redirect) []byte {
	switch r.Kind {
	case KindL:
		dst = t.appendBelow(dst, t.inBand, r.Subpath, nil)
	case KindE:
		dst = t.appendEmulated(dst, r)
	case KindH:
		dst = t.appendBelow(dst, t.location, r.Subpath, nil)
	default:
		return t.appendHandshake(dst, r)
	}
	return t.appendQuery(dst, r.Query, isBuster)
}

func (t *Target) appendHandshake(dst []byte, r *Redirect) []byte {
	uri := t.location
	switch r.Form {
	case FormWS:
		uri = t.wsLocation
	case FormRelative:
		uri = t.relative
	}
	dst = t.appendBelow(dst, uri, r.Subpath, nil)
	if r.KeepQuery {
		dst = t.appendQuery(dst, r.Query, isReserved)
	}
	return dst
}

// appendEmulated puts the path of the emulation behind that of the service.
func (t *Target) appendEmulated(dst []byte, r *Redirect) []byte {
	if string(r.Path) == "/;e/cookies" {
		return t.appendBelow(dst, t.location, r.Subpath, nil)
	}
	return t.appendBelow(dst, t.location, r.Subpath, r.Path)
}

// appendBelow appends uri, which is one form of the target's URI, with subpath and suffix between its path and its query.
func (t *Target) appendBelow(dst, uri, subpath, suffix []byte) []byte {
	if len(subpath)+len(suffix) == 0 {
		return append(dst, uri...)
	}
	end := len(uri) - (len(t.URI) - t.pathEnd) // the forms differ in the length of their schemes
	dst = append(dst, bytes.TrimSuffix(uri[:end], []byte{'/'})...)
	dst = append(append(dst, subpath...), suffix...)
	return append(dst, uri[end:]...)
}

// isBuster matches the cache busters, which no redirect carries.
func isBuster(name []byte) bool { return string(name) == ".kn" || string(name) == ".krn" }

// isReserved matches every name the protocol keeps for itself.
func isReserved(name []byte) bool { return len(name) > 0 && name[0] == '.' }

// appendQuery appends the parameters of the request that drop lets pass after
// those of the target. A fragment ends the query.
func (t *Target) appendQuery(dst, query []byte, drop func(name []byte) bool) []byte {
	sep := byte('?')
	if t.pathEnd < len(t.URI) {
		sep = '&'
	}
	if i := bytes.IndexByte(query, '#'); i >= 0 {
		query = query[:i]
	}
	for len(query) > 0 {
		var p []byte
		p, query, _ = bytes.Cut(query, []byte{'&'})
		name, _, _ := bytes.Cut(p, []byte{'='})
		if len(p) == 0 || drop(name) {
			continue
		}
		dst = append(dst, sep)
		sep = '&'
		for _, c := range p {
			if c <= ' ' || c >= 0x7f || c == '"' || c == '<' || c == '>' || c == '\\' {
				dst = appendEscaped(dst, c)
			} else {
				dst = append(dst, c)
			}
		}
	}
	return dst
}

func appendEscaped(dst []byte, c byte) []byte {
	const digits = "0123456789ABCDEF"
	return append(dst, '%', digits[c>>4], digits[c&15])
}
