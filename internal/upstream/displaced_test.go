package upstream

import (
	"testing"
	"testing/synctest"
)

type holder struct{ lease *Lease }

func (h holder) Lease() *Lease { return h.lease }

// displaced returns how many of the rig's clients are displaced, and checks that a new client gets the home of each.
func (r *rig) displaced(t *testing.T, clients []*Lease) (n int) {
	t.Helper()
	for _, l := range clients {
		if home := r.RebalanceTarget(holder{l}); home != nil {
			n++
			if got := r.comes(l.key); got != home.Index || got == l.Backend().Index {
				t.Errorf("key %d is at backend %d, its home is %d, and a new client gets %d", l.key, l.Backend().Index, home.Index, got)
			}
		}
	}
	return n
}

func TestClientsAreDisplacedOnceTheirHomeIsHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Policy: Hash, ActiveChecks: true}
		r := newRig(t, 3, o)
		r.off[1].Store(true)
		r.Start()
		synctest.Wait()
		r.shares(900)
		clients := r.held
		if n := r.displaced(t, clients); n > 0 {
			t.Errorf("%d are displaced while their home is down", n)
		}
		r.off[1].Store(false)
		r.seconds(2, idle)
		wants(t, "after its return", []int{r.displaced(t, clients)}, 300)
		r.Backends()[1].SetDrained(true)
		r.off[0].Store(true)
		r.seconds(6, idle)
		if n := r.displaced(t, clients); n > 0 {
			t.Errorf("%d are displaced to a drained backend, or because their own is down", n)
		}
		r.Backends()[1].SetDrained(false)
		r = r.reload(t, 4, o)
		r.seconds(16, idle)
		wants(t, "with a fourth backend", []int{r.displaced(t, clients)}, 450)
	})
}

// Closing such a client would only bring it back to the same backend.
func TestClientThatItsHomeHasRejectedIsNotDisplaced(t *testing.T) {
	r := newRig(t, 2, Options{Policy: Hash})
	l := r.NewLease(Request{Key: 7})
	_ = l.Acquire()
	l.Skip(errOff)
	if err := l.Acquire(); err != nil {
		t.Fatal(err)
	}
	l.Connected(0)
	if home := r.RebalanceTarget(holder{&l}); home != nil {
		t.Errorf("it is sent back to backend %d", home.Index)
	}
}
