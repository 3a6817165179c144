package origin

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Constraint lets one foreign origin, or all, use a service.
type Constraint struct {
	Origin    string   // "*", or such as "https://host:443" or "https://*.example.com:443"
	Methods   []string // may have the wildcard, as may Headers
	Headers   []string // added to the fixed list on a preflight
	MaxAge    int64    // seconds; counts when HasMaxAge
	HasMaxAge bool
}

// A Policy is what one accept URI says about origins: each is
// "scheme://host:port" in lower case, with http or https. It is read by many
// goroutines and never changed.
type Policy struct {
	Accept      string   // the accept URI's own origin; its scheme is not compared
	Balance     []string // the service's balance URIs
	Constraints []Constraint
	// AnyHost says that the service answers by whatever host name it is called. A foreign site can
	// tell its visitors' browsers our address for its name, and would be taken for ours.
	AnyHost bool
	// Open leaves the pages to the back end: all may use the service, and nothing is said to them.
	Open bool
	// Bridged says that a page of our own makes requests for pages of other sites, which it names in
	// X-Origin (protocol.md §1.9). A back end would take them for its own, so they are not Open.
	Bridged bool
}

// A Request is what matters of a request. Slices are borrowed until Decide and
// the use of its Decision are over.
type Request struct {
	Method         []byte // after emulation
	Origin         []byte // the header; nil when the request has none, as with the next two
	XOrigin        []byte // the header by which a client emulates it
	Param          []byte // the query parameter .ko, which does the same
	Host           []byte // authority, with or without port
	Secure         bool   // came over TLS
	ControlRequest bool   // has Access-Control-Request-Method or -Headers
	AskedMethod    []byte // the value of the former
	AskedHeaders   []byte // the value of the latter
	AlwaysCORS     bool   // .kac=ex
}

// A Verdict is what to do with a request.
type Verdict uint8

const (
	Refuse    Verdict = iota // 403 with its page
	Allow                    // go on, with Decision.Fields in the answer
	Preflight                // answer 200, empty, with Decision.Fields
)

// A Decision is the outcome for one request.
type Decision struct {
	Verdict    Verdict
	Page       []byte      // the origin that counted, as received; nil when there was none
	constraint *Constraint // the one that matched; nil for same origin
	origin     []byte      // as received, nil when no CORS lines are due

	askedMethod, askedHeaders []byte // of a preflight
}

// IsListed reports whether a constraint names the page's origin itself, not by the wildcard.
func (d *Decision) IsListed() bool { return d.constraint != nil && d.constraint.Origin != wildcard }

// RefusesMethod reports whether the page may use the service, but not with this method.
func (d *Decision) RefusesMethod() bool { return d.Verdict == Refuse && d.constraint != nil }

const (
	null     = "null"
	wildcard = "*"
)

// Decide applies the table of protocol.md §1.8. It does not allocate.
func Decide(p *Policy, r *Request) Decision {
	if p.Open && (!p.Bridged || r.XOrigin == nil || p.Foreign(r)) {
		return Decision{Verdict: Allow, Page: r.Origin}
	}
	page := r.page(p)
	if page == nil {
		return Decision{Verdict: Allow}
	}
	var buf [maxOrigin + 8]byte
	o, ok := appendCanonical(buf[:0], page)
	if !ok {
		o = append(buf[:0], null...)
	} else if sameOrigin(p, r, o) {
		d := Decision{Verdict: Allow, Page: page}
		if r.AlwaysCORS {
			d.origin = page
		}
		return d
	}
	d := Decision{Page: page, constraint: p.constraint(o)}
	if string(r.Method) == "OPTIONS" && r.ControlRequest {
		d.Verdict, d.askedMethod, d.askedHeaders = Preflight, r.AskedMethod, r.AskedHeaders
	} else if d.constraint != nil && (contains(d.constraint.Methods, r.Method) || slices.Contains(d.constraint.Methods, wildcard)) {
		d.Verdict = Allow
	}
	if d.constraint != nil { // a page may read that it has used a method it must not
		d.origin = page
	}
	return d
}

// Foreign reports whether a request comes from a page of another site, whatever the policy says to it.
func (p *Policy) Foreign(r *Request) bool {
	if r.Origin == nil {
		return false
	}
	var buf [maxOrigin + 8]byte
	o, ok := appendCanonical(buf[:0], r.Origin)
	return !ok || !sameOrigin(p, r, o)
}

// sameOrigin is steps 2 to 4 for an origin in canonical form.
func sameOrigin(p *Policy, r *Request, o []byte) bool {
	scheme, authority, _ := bytes.Cut(o, []byte("://"))
	if string(scheme) == "privileged" || string(authority) == afterScheme(p.Accept) {
		return true
	}
	if len(p.Balance) > 0 {
		return p.isBalancerPage(o)
	}
	var buf [maxOrigin + 8]byte
	own, port := append(buf[:0], "http://"...), "80"
	if r.Secure {
		own, port = append(buf[:0], "https://"...), "443"
	}
	if len(r.Host) > maxOrigin {
		return false
	}
	own, ok := appendAuthority(own, r.Host, port)
	return ok && bytes.Equal(own, o) && !p.MayBeRebound(r.Host, r.Secure)
}

// MayBeRebound reports whether a request for host may come from a foreign site that has pointed its name at us.
func (p *Policy) MayBeRebound(host []byte, secure bool) bool {
	return p.AnyHost && !secure && len(host) > 0 && foreign(host)
}

// IsPrivileged reports whether an origin is that of KAAZING's Java client, which counts as the service's own.
func IsPrivileged(origin []byte) bool { return http1.HasPrefix(bytes.TrimSpace(origin), "privileged:") }

// foreign reports whether a host, with or without port, may be that of a site elsewhere. Its name
// has a dot, and does not end in a number as addresses do. Over TLS it would need a certificate.
// host is in the form of [http1.AppendAuthority], which has removed the dot of the DNS root.
func foreign(host []byte) bool {
	if host[0] == '[' {
		return false
	}
	host, _, _ = bytes.Cut(host, []byte{':'})
	name := bytes.TrimRight(host, ".")
	lastLabel := name[bytes.LastIndexByte(name, '.')+1:]
	return bytes.IndexByte(host, '.') >= 0 && slices.ContainsFunc(lastLabel, func(c byte) bool { return c < '0' || c > '9' })
}

func afterScheme(s string) string {
	for i := 0; i+3 <= len(s); i++ {
		if s[i:i+3] == "://" {
			return s[i+3:]
		}
	}
	return s
}

func (p *Policy) constraint(o []byte) *Constraint {
	var any *Constraint
	for i := range p.Constraints {
		c := &p.Constraints[i]
		if c.Origin == "*" {
			any = c
		} else if c.Origin == string(o) {
			return c
		}
	}
	if any != nil { // which excludes all other constraints
		return any
	}
	return p.wildcardConstraint(o)
}

func contains(list []string, v []byte) bool {
	return slices.ContainsFunc(list, func(s string) bool { return s == string(v) })
}

// page returns the origin that counts: the Origin header, or what a client that
// cannot set it emulates by X-Origin or .ko.
//
// A page cannot add X-Origin without a preflight that never allows it, but it
// can put .ko into any URL. So X-Origin counts when the real Origin is absent,
// null or our own, and .ko only when it is absent or our own. After DNS rebinding, a
// foreign page needs no preflight, and can make its Origin null.
func (r *Request) page(p *Policy) []byte {
	if r.XOrigin == nil && r.Param == nil {
		return r.Origin
	}
	var buf [maxOrigin + 8]byte
	own, isNull := r.Origin == nil, string(r.Origin) == null
	if !own {
		o, ok := appendCanonical(buf[:0], r.Origin)
		own = ok && sameOrigin(p, r, o)
	}
	switch {
	case r.XOrigin != nil && (own || isNull && !p.letsOpaquePagesAddXOrigin() && !p.MayBeRebound(r.Host, r.Secure)):
		return r.XOrigin
	case r.Param != nil && own:
		return r.Param
	}
	return r.Origin
}

// letsOpaquePagesAddXOrigin reports whether a preflight allows that header to sandboxed pages, which any site can create.
// Browsers take the wildcard for it, in requests without credentials.
func (p *Policy) letsOpaquePagesAddXOrigin() bool {
	c := p.constraint([]byte(null))
	return c != nil && slices.Contains(c.Headers, wildcard)
}
