package origin

import "bytes"

// Evidence is what a request shows about its page beyond a [Request]. Callers gather it only when [Decide] has refused:
// behind a proxy, or at an accept for any host, the connection alone does not identify a site's own pages.
type Evidence struct {
	ProxyHost  []byte // the public host according to a trusted proxy; nil if none has named it
	ProxyTLS   bool   // a trusted proxy says that its client uses https
	SameOrigin bool   // the request has Sec-Fetch-Site: same-origin, which no page can forge
	// CrossOrigin says that Sec-Fetch-Site denies it. That outweighs ProxyHost, which a proxy may have copied from the page.
	CrossOrigin bool
	// Read marks a GET or HEAD that is no upgrade. A page can send those to its own host without an Origin,
	// so refusing them would not stop DNS rebinding.
	Read bool
	// Listed says that a constraint names the origin, so its host name is not an attacker's.
	Listed bool
}

// IsOwnPage reports whether r comes from a page of the site that it is for, and DNS rebinding gains nothing by it.
// Rebinding cannot produce an https page, for which the site would need a certificate with the attacker's name.
// Nor can it produce Sec-Fetch-Site, which browsers send only to https and loopback URLs.
func (r *Request) IsOwnPage(e Evidence) bool {
	if e.CrossOrigin || r.speaksForAnother() {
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

// speaksForAnother reports whether the page makes the request on behalf of another one, as the bridge does.
func (r *Request) speaksForAnother() bool {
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
