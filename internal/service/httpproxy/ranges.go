package httpproxy

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// A compressingVisit is a request whose response the server may compress. A byte range of the uncompressed body cannot
// resume such a response.
type compressingVisit interface {
	RejectsRange(status int, fields []http1.Field) bool
	RetryWithoutRange()
}

// retryWithoutRange fetches the whole response again, without Range, if the 206 response with these fields might be
// used to resume a compressed download. It reports whether it did.
func (c *connection) retryWithoutRange(fields []http1.Field) bool {
	v, ok := c.v.(compressingVisit)
	if !ok || !v.RejectsRange(206, fields) {
		return false
	}
	visitor{c}.Left()
	v.RetryWithoutRange()
	return true
}
