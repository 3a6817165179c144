package httpproxy

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// A compressingRequest is a request whose response the server may compress. A byte range of the uncompressed body
// cannot resume such a response.
type compressingRequest interface {
	RejectsRange(status int, fields []http1.Field) bool
	RetryWithoutRange()
}

// retryWithoutRange fetches the whole response again, without Range, if the 206 response with these fields might be
// used to resume a compressed download. It reports whether it did.
func (c *connection) retryWithoutRange(fields []http1.Field) bool {
	v, ok := c.requester.(compressingRequest)
	if !ok || !v.RejectsRange(206, fields) {
		return false
	}
	requestHandler{c}.Disconnected()
	v.RetryWithoutRange()
	return true
}
