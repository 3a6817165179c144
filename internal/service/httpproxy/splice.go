package httpproxy

import "github.com/kzfast/kzfast/internal/session/httpsite"

var _ httpsite.Proxy = visitor{}

// Splice implements engine.Splicer for the response body. Response heads and chunk framing go through Data, and so does
// the last byte: only a read reveals that a backend sent more than it announced, which the next request would take for
// its response.
func (c *connection) Splice(fd int) int {
	n := c.body.Ahead() - 1
	if c.visit == nil || !c.responding || n <= 0 {
		return 0
	}
	moved := c.visit.SpliceFrom(fd, n)
	c.body.Skip(moved)
	c.pauseIfClientSlow()
	return moved
}

// SpliceContent implements [httpsite.Proxy]. It splices nothing while the request is buffered, or while Expect:
// 100-continue is pending, because the first body bytes have to end that wait.
func (c visitor) SpliceContent(fd, n int) int {
	if c.t == nil || c.early != nil || c.buffer != nil || c.req.expectsContinue {
		return 0
	}
	moved := c.t.SpliceFrom(fd, n)
	if c.trailers != nil {
		c.trailers.body.Skip(moved)
	}
	if c.t.Over() {
		c.armTimeout()
		c.visit.Pause()
	}
	return moved
}
