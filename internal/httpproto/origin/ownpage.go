package origin

import "bytes"

// Evidence holds further facts about the web page that sent a [Request]. Callers gather it only after [Decide] has
// refused the request: behind a proxy, or with an accept URI for any host, the connection alone does not show whether
// the page belongs to the service.
type Evidence struct {
	ProxyHost  []byte // the public host according to a trusted proxy; nil if none has named it
	ProxyTLS   bool   // a trusted proxy says that its client uses https
	SameOrigin bool   // the request has Sec-Fetch-Site: same-origin, which no page can forge
	// CrossOrigin says that Sec-Fetch-Site reports another origin. That overrides ProxyHost, which a proxy may have
	// copied from a header set by the page.
	CrossOrigin bool
	// Read is set for a GET or HEAD that is not an upgrade. A page can send these to its own host without an Origin, so
	// refusing them would not stop DNS rebinding.
	Read bool
	// Listed is set if a cross-site constraint names the page's origin, so the page's host name cannot be an
	// attacker's.
	Listed bool
}

// IsOwnPage reports whether r comes from a page on the host that r is addressed to, in a way that DNS rebinding cannot
// exploit. Rebinding cannot produce an https page, since the server would need a certificate for the attacker's name.
// Nor can it produce Sec-Fetch-Site, which browsers send only to https and loopback URLs.
func (r *Request) IsOwnPage(e Evidence) bool {
	if e.CrossOrigin || r.actsForOtherOrigin() {
		return false
	}
	var buf [maxOrigin + 8]byte
	page, ok := appendCanonical(buf[:0], r.Origin)
	if !ok { // a form hides its origin under Referrer-Policy: no-referrer; a sandboxed page is never same-origin
		return e.SameOrigin && string(r.Origin) == null
	}
	host := r.Host
	if e.ProxyHost != nil {
		host = e.ProxyHost
	}
	if authority, isTLS := bytes.CutPrefix(page, []byte("https://")); isTLS {
		return e.SameOrigin || (e.ProxyTLS || e.Read || e.Listed) && isAuthorityOf(authority, host, "443")
	}
	authority, isPlain := bytes.CutPrefix(page, []byte("http://"))
	if isPlain && e.SameOrigin && (e.Read || !foreign(authority)) {
		return true
	}
	return isPlain && !r.Secure && !e.ProxyTLS && (e.Read || e.Listed) && isAuthorityOf(authority, host, "80")
}

// actsForOtherOrigin reports whether the page makes the request on behalf of another origin, as KAAZING's cross-origin
// bridge does.
func (r *Request) actsForOtherOrigin() bool {
	return r.XOrigin != nil && !bytes.Equal(r.XOrigin, r.Origin) || r.Param != nil && !bytes.Equal(r.Param, r.Origin)
}

// isAuthorityOf reports whether authority is the canonical form of host.
func isAuthorityOf(authority, host []byte, defaultPort string) bool {
	if len(host) > maxOrigin {
		return false
	}
	var buf [maxOrigin + 8]byte
	canonical, ok := appendAuthority(buf[:0], host, defaultPort)
	return ok && bytes.Equal(canonical, authority)
}
