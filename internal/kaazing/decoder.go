package kaazing

import (
	"errors"
	"net/http"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/wsproto/wse"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// Claims implements [resolve.Decoder].
func (h *extension) Claims(route *front.Route, e resolve.Endpoint, head *http1.Request) bool {
	switch e {
	case resolve.EndpointHandshake:
		return !optionsOf(route).NoExtended && head.HasToken("Sec-WebSocket-Protocol", wsx.Subprotocol)
	case resolve.EndpointEmulation:
		return !optionsOf(route).NoEmulated
	}
	return e == resolve.EndpointCookies
}

// Decode implements [resolve.Decoder]. It parses the query tokens (protocol.md §0), and keeps them for Serve.
func (h *extension) Decode(head *http1.Request, t *resolve.Target[*front.Route]) (o resolve.Overrides, ok bool) {
	p := &h.params
	*p = wse.Params{}
	ok = p.Parse(head.RawQuery) == nil
	if ok && t.Endpoint != resolve.EndpointHandler { // An HTTP handler gets no envelopes, and its responses are not wrapped.
		h.path = wse.Path{}
		if t.Endpoint == resolve.EndpointEmulation {
			h.path = wse.ParsePath(t.Path)
		}
		_ = p.Parse(h.path.Params) // An invalid sequence number in the path is treated as missing.
		_ = p.Parse(t.Events.Params)
		_, hasOrigin := head.Header("X-Origin")
		contentType, _ := head.Header("Content-Type")
		via := httpxe.Detect(head.Method, contentType, p.RequestType, hasOrigin || p.Origin != nil)
		o.OpensSession, o.IsEnveloped, o.Wrapping = h.path.Kind == wse.Create, via == httpxe.Enveloped, resolve.Wrapping{Via: uint8(via), Legacy: p.Legacy}
	}
	o.Method, o.Origin, o.AlwaysCORS = p.Method, p.Origin, p.AlwaysCORS
	return o, ok
}

// Wrap implements [front.Extension].
func (h *extension) Wrap(dst []byte, r *http1.Reply, how resolve.Wrapping) []byte {
	return httpxe.Append(dst, r, httpxe.Via(how.Via).ForStatus(r.Status, how.Legacy))
}

// contentType returns the media type of the request body. A query token may override the Content-Type header.
func (h *extension) contentType(r *front.Request) []byte {
	if !r.Resolved().Overrides.IsEnveloped && h.params.RequestType != nil {
		return h.params.RequestType
	}
	return r.Header("Content-Type")
}

// An envelope implements [resolve.Envelope].
type envelope struct {
	inner httpxe.Envelope
	outer *http1.Request
}

var errEnvelope = http1.NewStatusError(http.StatusBadRequest, errors.New("envelope without a whole request head"))

// Unwrap implements [resolve.Decoder].
func (h *extension) Unwrap(head *http1.Request, body []byte) (resolve.Envelope, []byte, error) {
	e := &h.envelope
	n, err := e.inner.Parse(body, head.Target, head.Minor)
	switch {
	case err != nil:
		return nil, nil, err
	case n == 0:
		return nil, nil, errEnvelope
	}
	e.outer = head
	return e, body[n:], nil
}

func (e *envelope) Inner() *http1.Request { return &e.inner.Request }
func (e *envelope) Fields() []http1.Field { return httpxe.Merge(e.inner.Headers(), e.outer.Headers()) }

func (e *envelope) Header(name string) []byte {
	v, ok := http1.Find(e.inner.Headers(), name)
	if !ok && httpxe.Inherits([]byte(name)) {
		v, _ = e.outer.Header(name)
	}
	return v
}
