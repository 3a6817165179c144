package httpproxy

import "github.com/kzfast/kzfast/internal/session/httpsite"

var _ httpsite.Proxy = visitor{}

// Splice implements engine.Splicer for the response body. Heads and the framing of chunks are left to Data.
// So is the last byte: only a read shows that a backend has sent more than it announced, which the next request would take
// for its response.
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

// SpliceContent implements [httpsite.Proxy]. The filter of trailers has to see a whole body, and the first bytes
// behind Expect: 100-continue end the wait for the backend.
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
