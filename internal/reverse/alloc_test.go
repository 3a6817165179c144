//go:build !race

package reverse

import (
	"io"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Pools drop what they hold under the race detector.
func TestMessageAllocatesNothing(t *testing.T) {
	testkit.Slow(t)
	o := newTestOuter(t, "outer", 1)
	newTestInner(t, "inner", o.addr)
	c, _ := o.client(t)
	b := make([]byte, 200)
	if n := testkit.AllocsPerRun(3000, func() {
		c.Write(b)
		if _, err := io.ReadFull(c, b); err != nil {
			t.Fatal(err)
		}
	}); n > 0 {
		t.Errorf("%v allocations for a message there and back", n)
	}
}
