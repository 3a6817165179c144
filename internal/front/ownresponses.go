package front

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// OwnResponses is what the configuration changes in the responses that the gateway generates. It is immutable.
type OwnResponses struct {
	Headers    *headers.Edit     // nil for none
	ErrorPages map[int]ErrorPage // by status
}

// An ErrorPage replaces the built-in page of a status.
type ErrorPage struct{ ContentType, Body []byte }

var nameContentType = []byte("Content-Type")

// customize applies the configured error page and headers to the worker's response. They are those of its route, or without
// one those of all services.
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

// addMissing adds the headers that fields lack, for the response that resumes a stream, whose own headers must stay. o may
// be nil.
func (o *OwnResponses) addMissing(fields []http1.Field) []http1.Field {
	if o == nil {
		return fields
	}
	given := fields
	for _, f := range o.Headers.Added(headers.Login{}) {
		if _, ok := http1.Find(given, string(f.Name)); !ok {
			fields = append(fields, f)
		}
	}
	return fields
}
