package engine

import (
	"testing"
	"unsafe"
)

func TestRingStructuresHaveTheKernelsSizes(t *testing.T) {
	got := [...]uintptr{unsafe.Sizeof(ringParams{}), unsafe.Sizeof(ringRequest{}), unsafe.Sizeof(ringResult{})}
	if want := [...]uintptr{120, 64, 16}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRingThatFailsLosesNothing(t *testing.T) {
	e := start(t, Options{Sends: SendForcedRing})
	l := e.loop[0]
	if l.batch.ring == nil {
		t.Skip("io_uring is not available: it needs Linux 5.18, and containers often forbid it")
	}
	clients, conns := crowdOn(t, e, 3, funcs{})
	onLoop(t, l, func() {
		sysClose(l.batch.ring.fd)
		l.batch.ring.fd = -1
		for _, c := range conns {
			c.Write([]byte("whole"))
		}
	})
	for _, nc := range clients {
		wantRead(t, nc, []byte("whole"))
	}
	onLoop(t, l, func() {
		if l.batch.ring != nil {
			t.Error("the ring is still in use")
		}
	})
}
