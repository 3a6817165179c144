// Package fixed has the services that respond from their configuration alone: [Response] and [Redirect].
//
// A Redirect responds to every request with one configured redirect (protocol.md §8.6, config.md §12.1 row
// "http.redirect").
//
// It runs on the event loops. The request's path and query can be appended to the location. The request affects the
// host only where the location has an asterisk.
//
//	h, err := fixed.NewRedirect(fixed.RedirectOptions{Location: "https://www.example.com/"})
package fixed

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// RedirectOptions describe the redirect.
type RedirectOptions struct {
	// Location is the URI reference clients are sent to, required and copied
	// as it is.
	Location string

	// KeepPath appends the path and the query of each request to Location, which then needs a host or an absolute path.
	// If Location has a path, it replaces the prefix Accept, which is the path of the accept URI.
	KeepPath bool
	Accept   string

	// Host is the host of the accept URI. If Host and the host of Location are both wildcards, the asterisk in Location
	// is replaced by the labels that the asterisk in Host matched. If the host of Location is only an asterisk, it is
	// replaced by the request's whole host.
	Host string

	// Status is the HTTP status code of the redirect, from 300 to 399.
	Status int

	// CacheControl is the value of the Cache-Control header, or "" to omit the header.
	CacheControl string
}

// A Redirect redirects all methods and paths. It is immutable and
// safe for any goroutine.
type Redirect struct {
	fields   []http1.Field // Location is the last
	target   *target       // nil unless the path is kept
	domain   string        // the domain of the accept URI's wildcard; "" unless the location has a wildcard too
	anyHost  bool          // the location's host is only an asterisk
	status   int
	reason   string
	withBody *httpadapter.Adapter // discards a request body before the response
}

// NewRedirect checks o and returns its handler. The error names the faulty option.
func NewRedirect(o RedirectOptions) (*Redirect, error) {
	h, cacheControl := &Redirect{status: o.Status, reason: httpadapter.ReasonPhrase(o.Status)}, strings.TrimSpace(o.CacheControl)
	if h.status < 300 || h.status > 399 {
		return nil, fmt.Errorf("httpredirect: status-code %d: must be 300 to 399", h.status)
	}
	if o.Location == "" {
		return nil, fmt.Errorf("httpredirect: no location")
	}
	if _, err := url.Parse(o.Location); err != nil || !printable(o.Location) || strings.Contains(o.Location, " ") {
		return nil, fmt.Errorf("httpredirect: location %q: not a URI", o.Location)
	}
	if !printable(cacheControl) {
		return nil, fmt.Errorf("httpredirect: cache-control %q: not a header value", cacheControl)
	}
	if cacheControl != "" {
		h.fields = append(h.fields, http1.Field{Name: []byte("Cache-Control"), Value: []byte(cacheControl)})
	}
	h.fields = append(h.fields, http1.Field{Name: []byte("Location"), Value: []byte(o.Location)})
	if o.KeepPath {
		h.target = newTarget(o.Location, o.Accept)
	}
	if domain, ok := strings.CutPrefix(o.Host, http1.WildcardPrefix); ok && wildcardLocation.MatchString(o.Location) {
		h.domain = domain
	}
	h.anyHost = anyHostLocation.MatchString(o.Location)
	h.withBody = httpadapter.New(h, httpadapter.Options{Layout: http1.LayoutCloseLast, NoClient: true})
	return h, nil
}

var (
	wildcardLocation = regexp.MustCompile(`^[\w+]+://\*\.`)
	anyHostLocation  = regexp.MustCompile(`^[\w+]+://\*(:\d+)?($|[/?])`)
	// plainHost matches a name or an IP address, which cannot end the authority of a URL or add a user to it.
	plainHost = regexp.MustCompile(`^([\w-]+(\.[\w-]+)*|\[[0-9a-f:]+\])$`)
)

// location returns where a request is redirected to. It is nil if the wildcard does not match authority.
func (h *Redirect) location(authority, path, query []byte) []byte {
	to := h.fields[len(h.fields)-1].Value
	if h.target != nil {
		to = h.target.location(path, query)
	}
	if h.domain == "" && !h.anyHost {
		return to
	}
	labels := http1.TrimPort(http1.AppendAuthority(nil, authority))
	if !h.anyHost {
		labels = http1.MatchWildcard(h.domain, labels)
	} else if !plainHost.Match(labels) {
		return nil
	}
	if labels == nil {
		return nil
	}
	return bytes.Replace(to, []byte{'*'}, labels, 1)
}

// printable reports whether s consists of visible ASCII characters and spaces.
func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

// Serve implements [loophttp.Handler].
func (h *Redirect) Serve(rc loophttp.RequestContext) loophttp.RequestHandler {
	r := rc.Request().Head
	if r.HasBody() {
		return h.withBody.Serve(rc)
	}
	reply := rc.Reply()
	to := h.location(r.Authority, rc.Request().Path, r.RawQuery)
	if to == nil {
		reply.Fail(http.StatusBadRequest, "")
		return nil
	}
	reply.Status, reply.Reason, reply.Layout = h.status, h.reason, http1.LayoutCloseLast
	reply.Fields = append(reply.Fields, h.fields...)
	reply.Fields[len(reply.Fields)-1].Value = to
	if string(rc.Request().Method) == http.MethodHead {
		reply.Length = http1.LengthSorted
	}
	return nil
}

// ServeHTTP redirects a request that has a body. [Redirect.Serve] handles all other requests on the event loop.
func (h *Redirect) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	to := h.location([]byte(r.Host), []byte(r.URL.RawPath), []byte(r.URL.RawQuery))
	if to == nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	for _, f := range h.fields {
		w.Header().Set(string(f.Name), string(f.Value))
	}
	w.Header().Set("Location", string(to))
	w.WriteHeader(h.status)
}
