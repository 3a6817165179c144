package front

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// OwnResponses holds the configured headers and error pages for responses that the gateway generates itself. It is
// immutable.
type OwnResponses struct {
	Headers    *headers.Edit     // Headers is nil if no headers are configured.
	ErrorPages map[int]ErrorPage // ErrorPages is keyed by HTTP status.
}

// An ErrorPage is a custom response body that replaces the built-in page for an HTTP error status.
type ErrorPage struct{ ContentType, Body []byte }

var nameContentType = []byte("Content-Type")

// customize applies the configured error page and headers to the worker's response. The route's settings take
// precedence over the gateway's.
func (w *Worker) customize() {
	r, own := &w.res, w.options.Responses
	switch {
	case r.route != nil && r.route.Responses != nil:
		own = r.route.Responses
	case own == nil:
		return
	}
	if !r.edited {
		r.Fields = own.Headers.Apply(r.Fields, headers.Login{})
	}
	if !r.Failure {
		return
	}
	if page, ok := own.ErrorPages[r.Status]; ok {
		r.Fields = slices.DeleteFunc(r.Fields, func(f http1.Field) bool { return http1.IsOneOf(f.Name, "Content-Type", "Content-Length") })
		r.Add(nameContentType, page.ContentType)
		r.Body, r.Length = page.Body, http1.LengthLast
	}
}

// addMissing appends the configured headers that fields does not have yet. It is used for resumed streams, whose
// original headers must not change. o may be nil.
func (o *OwnResponses) addMissing(fields []http1.Field) []http1.Field {
	if o == nil {
		return fields
	}
	original := fields
	for _, f := range o.Headers.Added(headers.Login{}) {
		if _, ok := http1.Find(original, string(f.Name)); !ok {
			fields = append(fields, f)
		}
	}
	return fields
}
