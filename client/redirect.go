package client

import (
	"net/http"
	"net/url"
	"strings"
)

// A redirect sends a handshake to another URI. The target of a balancer's redirect must get the caller's credentials,
// whatever its host, and the target of a login server's redirect must not. docs/reference/client-libraries.md has the
// rules, which kzfast.js shares.
type redirect struct {
	location string  // the location exactly as the server sent it
	response *answer // nil for an in-band redirect
}

// isFromLogin reports whether the Kz-Redirect header marks the response as a redirect from a gateway's login server.
func (a *answer) isFromLogin() bool { return a.header.Get("Kz-Redirect") == "login" }

// hasCredentials reports whether the caller has set headers, subprotocols or a user name, which may be secret and would
// follow a redirect to any host.
func (d *dialer) hasCredentials() bool {
	return len(d.header) > 0 || len(d.protocols) > 0 || d.origin.User != nil
}

// mayRevealQuery reports whether the redirect target to could contain the caller's query, which may hold a token. A
// login server embeds the original URL in a new parameter with an unknown encoding, so any new parameter counts.
func (d *dialer) mayRevealQuery(to *url.URL) bool {
	return len(parameterNames(d.origin)) > 0 && addsParameter(d.origin, to)
}

// mayBeLogin reports whether r, the redirect received from the URL from, could lead to a login page on another host. to
// is its resolved location.
func (d *dialer) mayBeLogin(r *redirect, from, to *url.URL) bool {
	if r.response == nil || to.Host == from.Host || to.Host == d.origin.Host || d.o.TrustRedirect != nil && d.o.TrustRedirect(webURL(to)) {
		return false
	}
	sent, err := url.Parse(r.location)
	switch status := r.response.status; {
	case err != nil:
		return true
	case sent.Scheme == "ws", sent.Scheme == "wss": // a web page never has such a URL
		return false
	// A redirect to a login page adds a query parameter for the return URL. A balancer's redirect never adds one.
	case r.response.isFromLogin(), addsParameter(d.origin, to):
		return true
	case status == http.StatusMovedPermanently, status == http.StatusPermanentRedirect, to.Path == d.origin.Path && to.Path != "/":
		return false // the endpoint has moved
	case status != http.StatusFound || r.response.header.Get("Content-Length") != "0":
		return true
	}
	// Assume a login page unless the redirect looks like a balancer's, which either repeats the query or has a
	// lower-case "location" header and an explicit port (protocol.md §4.4).
	return to.RawQuery == "" && (!r.response.hasLowerCaseLocation || sent.Port() == "")
}

// needsConfirmation reports whether the redirect r, received from the URL from, looks like a login but may come from a
// balancer, as when a proxy has changed the case of its headers. The caller can find out by repeating the request with
// the parameter .kl=Y: a balancer then redirects in-band, or keeps that parameter.
func (d *dialer) needsConfirmation(from *url.URL, r *redirect) bool {
	if r.response == nil || r.response.status != http.StatusFound || d.inBand || d.isAnonymous || !d.hasCredentials() {
		return false
	}
	to, err := redirected(from, r.location)
	return err == nil && !r.response.isFromLogin() && !addsParameter(d.origin, to) && d.mayBeLogin(r, from, to)
}

// addsParameter reports whether the query of to has a name that the query of from lacks.
func addsParameter(from, to *url.URL) bool {
	known := parameterNames(from)
	for name := range parameterNames(to) {
		if !known[name] {
			return true
		}
	}
	return false
}

// parameterNames returns the parameter names in the query of u, except the one that requests an in-band redirect.
// Unlike [url.URL.Query], it includes malformed parameters.
func parameterNames(u *url.URL) map[string]bool {
	names := make(map[string]bool)
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		if parameter == "" || parameter == inBandToken {
			continue
		}
		name, _, _ := strings.Cut(parameter, "=")
		if decoded, err := url.QueryUnescape(name); err == nil {
			name = decoded
		}
		names[name] = true
	}
	return names
}
