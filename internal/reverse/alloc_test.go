//go:build !race

package reverse

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// A byteCounter reports the size of each read. It is a client on the loop, because a blocking one allocates.
type byteCounter struct {
	session.Ignore
	sizes chan int
}

func (c byteCounter) Data(p []byte) { c.sizes <- len(p) }

// Pools drop what they hold under the race detector.
//
//ci:sequential
func TestMessageAllocatesNothing(t *testing.T) {
	testkit.Slow(t)
	o := newTestOuter(t, "outer", 1)
	newTestInner(t, "inner", o.addr)
	loop, client, message := o.engine.Loop(0), byteCounter{sizes: make(chan int, 200)}, make([]byte, 200)
	var conn session.Transport
	loop.Post(func() {
		dialer.Dial(loop, session.DialInfo{Addr: o.name.Addr, Client: someClient}, func(t session.Transport) session.Handler {
			conn = t
			return client
		})
	})
	timeout := time.After(4 * testkit.Patience)
	receive := func(left int) {
		for left > 0 {
			select {
			case n := <-client.sizes:
				left -= n
			case <-timeout:
				t.Fatalf("%d bytes have not arrived", left)
			}
		}
	}
	receive(1) // the greeting
	send := func() { conn.Send(message) }
	if n := testkit.AllocsPerRun(3000, func() {
		loop.Post(send)
		receive(len(message))
	}); n > 0 {
		t.Errorf("%v allocations for a message there and back", n)
	}
}
