package upstream

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

func TestRefusalAtALimitStartsNoProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{Maximum: 1})
		r.Start()
		r.connect(Request{})
		r.off[0].Store(true) // a probe would fail
		b := r.Backends()[0]
		b.Evaluate(time.Now())

		time.Sleep(time.Second)
		refused := r.NewLease(Request{})
		refused.CountUnserved(outage.ErrNoneFree)
		b.Evaluate(time.Now())
		synctest.Wait()
		if !b.InRotation() {
			t.Error("the backend is down")
		}
	})
}
