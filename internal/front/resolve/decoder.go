package resolve

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// A Decoder parses the requests of protocols that are built on HTTP. It only reports what a request says, and this
// package decides what becomes of the target. It is never asked about a route whose conventions are turned off.
type Decoder[R Route] interface {
	// Claims reports whether the decoder's protocols serve head at the given endpoint of route.
	Claims(route R, e Endpoint, head *http1.Request) bool
	// Decode returns what head, which has been routed to t, overrides. ok is false if its query is invalid.
	Decode(head *http1.Request, t *Target[R]) (o Overrides, ok bool)
	// Unwrap parses the request inside body, which is the body of head. rest is the inner request's body.
	Unwrap(head *http1.Request, body []byte) (e Envelope, rest []byte, err error)
}

// Overrides are what a request says in its URL or headers in place of what its client cannot send or read.
type Overrides struct {
	Method       string // Method is empty if the query names none.
	Origin       []byte // Origin is nil if the query names none.
	AlwaysCORS   bool   // The response needs CORS headers even for a page of the same origin.
	OpensSession bool   // The request opens a session at EndpointEmulation.
	IsEnveloped  bool   // The real request is in the body. See [Target.Unwrap].
	Wrapping     Wrapping
}

// A Wrapping says how responses are wrapped for a client that cannot read their status or headers. Only the
// [Decoder] knows what its values mean, except that the zero value stands for plain responses.
type Wrapping struct {
	Via    uint8
	Legacy bool
}

// An Envelope is a request that has traveled in the body of another.
type Envelope interface {
	// Inner returns the inner request's own head.
	Inner() *http1.Request
	// Header returns the first value of the named header in Fields, or nil.
	Header(name string) []byte
	// Fields returns the inner request's headers, and those that it inherits from the outer one.
	Fields() []http1.Field
}

func (t *Target[R]) isClaimed(route R, e Endpoint) bool {
	d := t.client.Decoder()
	return d != nil && d.Claims(route, e, t.head)
}

// decode sets t.Overrides and t.OriginParam, and reports whether the query is valid.
func (t *Target[R]) decode() (ok bool) {
	d := t.client.Decoder()
	if d == nil {
		return true
	}
	t.Overrides, ok = d.Decode(t.head, t)
	t.OriginParam, t.isDecoded = t.Overrides.Origin, true
	return ok
}

// Tokens returns the parts of an event stream's URL that may have query tokens. Both are nil if the route honors none.
func (t *Target[R]) Tokens() (query, inPath []byte) {
	if !t.isDecoded {
		return nil, nil
	}
	return t.head.RawQuery, t.Events.Params
}

// Unwrap parses the real request in the body of one whose Overrides.IsEnveloped is set. It sets t.Envelope and t.Method,
// and returns the inner body.
func (t *Target[R]) Unwrap(body []byte) (rest []byte, err error) {
	t.Envelope, rest, err = t.client.Decoder().Unwrap(t.head, body)
	if err == nil {
		t.Method = t.Envelope.Inner().Method
	}
	return rest, err
}
