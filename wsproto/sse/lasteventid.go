package sse

import "github.com/kzfast/kzfast/internal/httpproto/http1"

const lastEventIDHeader = "Last-Event-ID"

// lastEventIDParams are the query parameters that can replace the Last-Event-ID header. Polyfills use them, and so do
// pages that open a new EventSource, because they cannot set headers.
var lastEventIDParams = [...]string{"lastEventId", "evs_last_event_id"}

// LastEventID returns the ID from which a client resumes an event stream. The header takes precedence over the query,
// because a browser reconnects with its original URL.
func LastEventID(r *http1.Request) []byte {
	if id, _ := r.Header(lastEventIDHeader); len(id) > 0 {
		return id
	}
	for _, name := range lastEventIDParams {
		if id, _ := r.QueryParam(name); len(id) > 0 {
			return id
		}
	}
	return nil
}

// DeleteLastEventID removes the last event ID from the header and query of r, so that r starts a new event stream.
func DeleteLastEventID(r *http1.Request) {
	r.DeleteHeader(lastEventIDHeader)
	for _, name := range lastEventIDParams {
		r.DeleteParam(name)
	}
}
