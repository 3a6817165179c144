package httpproxy

import "github.com/kzfast/kzfast/internal/session/loophttp"

var _ loophttp.Proxy = requestHandler{}

// Splice implements engine.Splicer for the response body. Response heads and chunk framing go through Data, and so does
// the last byte: only a read reveals that a backend sent more than it announced, which the next request would take for
// its response.
func (c *connection) Splice(fd int) int {
	n := c.body.Ahead() - 1
	if c.rc == nil || !c.responding || n <= 0 {
		return 0
	}
	moved := c.rc.SpliceFrom(fd, n)
	c.body.Skip(moved)
	c.pauseIfClientSlow()
	return moved
}

// SpliceBody implements [loophttp.Proxy]. It splices nothing while the request is buffered, or while Expect:
// 100-continue is pending, because the first body bytes have to end that wait.
func (c requestHandler) SpliceBody(fd, n int) int {
	if c.t == nil || c.early != nil || c.buffer != nil || c.req.expectsContinue {
		return 0
	}
	moved := c.t.SpliceFrom(fd, n)
	if c.trailers != nil {
		c.trailers.body.Skip(moved)
	}
	if c.t.Congested() {
		c.armTimeout()
		c.rc.Pause()
	}
	return moved
}
