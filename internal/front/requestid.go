package front

import (
	"math/rand/v2"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// maxRequestID bounds an ID that a proxy in front has assigned, in bytes.
const maxRequestID = 128

// assignRequestID makes the request's ID the only value of its header in r, so that everything that forwards headers
// forwards the ID. A request that is parsed again, after a wait or for a retry, keeps its ID.
func (x *exchange) assignRequestID(r *http1.Request) {
	w, name := x.w, x.w.options.RequestIDHeader
	if x.requestID == "" && x.t.Peer().Trusted {
		x.requestID = receivedRequestID(r, name)
	}
	if x.requestID == "" {
		x.requestID = newRequestID()
	}
	if r.HasToken("Connection", name) { // which would make it a hop-by-hop header
		r.DeleteToken("Connection", name)
	}
	w.requestIDField = append(append(w.requestIDField[:0], name...), x.requestID...)
	field := slices.Clip(w.requestIDField)
	r.ReplaceHeaders(func(f http1.Field) bool { return headers.Alike(f.Name, name) }, http1.Field{Name: field[:len(name):len(name)], Value: field[len(name):]})
}

// receivedRequestID returns "" unless r has exactly one ID, of visible ASCII characters.
func receivedRequestID(r *http1.Request, name string) string {
	id, _ := r.Header(name)
	if r.Count(name) != 1 || len(id) > maxRequestID || slices.ContainsFunc(id, func(c byte) bool { return c <= ' ' || c > '~' }) {
		return ""
	}
	return string(id)
}

// newRequestID returns 128 random bits in hexadecimal. The runtime has a ChaCha8 generator for each thread, seeded by the
// operating system, so loops share nothing, and members and restarts need no coordination.
func newRequestID() string {
	var text [32]byte
	random := [...]uint64{rand.Uint64(), rand.Uint64()}
	for i := range text {
		text[i] = "0123456789abcdef"[random[i/16]>>(i%16*4)&15]
	}
	return string(text[:])
}
