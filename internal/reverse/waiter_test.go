package reverse

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

type nopOffer struct{}

func (nopOffer) cancelOffer() {}

type recorder struct {
	session.Ignore
	read []byte
}

func (r *recorder) Data(p []byte) { r.read = append(r.read, p...) }

// An offer carries at most the initial window of a stream. The rest follows once the client is accepted.
func TestEarlyDataIsBounded(t *testing.T) {
	t.Parallel()
	for _, size := range []int{minWindow - 1, minWindow, minWindow + 1, 3 * minWindow} {
		o := newTestOuter(t, "outer", 1)
		sh, r, data := o.shards[0], new(recorder), make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(data)
		var early []byte
		onLoop(t, sh.loop, func() {
			sh.dial(o.name, func(c *engine.Conn) engine.Handler {
				c.Lend(data) // Write would split it into chunks that fit the window
				return r
			})
			w := sh.queues[0].waiters.Front().Value.(*waiter)
			early = bytes.Clone(w.startOffer(nopOffer{}))
			w.requeue()
		})
		if want := data[:min(size, minWindow)]; !bytes.Equal(early, want) {
			t.Fatalf(integrity.Marker+"%d bytes written: the offer has %d, want the first %d", size, len(early), len(want))
		}

		newTestInner(t, "inner", o.addr)
		want := append([]byte("i"), data...)
		var got []byte
		testkit.Eventually(t, "the echo", func() bool {
			onLoop(t, sh.loop, func() { got = bytes.Clone(r.read) })
			return len(got) >= len(want)
		})
		if !bytes.Equal(got, want) {
			t.Errorf(integrity.Marker+"%d bytes written: the echo differs", size)
		}
	}
}
