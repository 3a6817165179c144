package httpproxy

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// A compressingVisit knows which ranges might continue a response that it has compressed.
type compressingVisit interface {
	RejectsRange(status int, fields []http1.Field) bool
	RetryWithoutRange()
}

// retryWithoutRange has the request served again if a 206 with these fields is such a range, and reports whether it is.
func (c *connection) retryWithoutRange(fields []http1.Field) bool {
	v, ok := c.v.(compressingVisit)
	if !ok || !v.RejectsRange(206, fields) {
		return false
	}
	visitor{c}.Left()
	v.RetryWithoutRange()
	return true
}
