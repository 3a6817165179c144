package httpproxy

import (
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// The unsent request's buffer returns to the pool, where other clients' requests overwrite it.
func TestRewrittenHeadSharesNoMemoryWithThePool(t *testing.T) {
	const before, after = "GET /a HTTP/1.1\r\nHost: a\r\n\r\n", "GET /b HTTP/1.1\r\nHost: b\r\n\r\n"
	var c connection
	c.requestHead, c.early = []byte(before), buffers.Clone([]byte(before))
	if err := c.rewriteHead(func(*http1.Request) []byte { return []byte(after) }); err != nil {
		t.Fatal(err)
	}
	if clear(c.early.B); string(c.requestHead) != after {
		t.Errorf("the head for a retry is %q, want %q", c.requestHead, after)
	}
}
