package upstream

import (
	"testing"
	"testing/synctest"
	"time"
)

// The queue decides who gets a slot, and may pass over the client to whom it was promised.
func TestPromiseEndsWithItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, lp := newRig(t, 1, Options{Maximum: 2}), new(loop)
		first, second := r.connect(Request{}), r.connect(Request{})
		patient, urgent := r.NewLease(Request{}), r.NewLease(Request{})
		patient.Admission().Wait(time.Now().Add(time.Minute), lp.Post, func(error) {})
		if !first.PromiseSlot() || second.PromiseSlot() {
			t.Fatal("one client needs exactly one slot")
		}
		urgent.Admission().Wait(time.Now().Add(time.Second), lp.Post, func(error) {})
		first.Release()
		lp.Settle()
		if urgent.Admission().IsWaiting() || !patient.Admission().IsWaiting() {
			t.Fatal("the earlier deadline does not come first")
		}
		if !second.PromiseSlot() {
			t.Fatal("the client that was passed over gets no other slot")
		}
		second.Release()
		lp.Settle()
		if patient.Admission().IsWaiting() {
			t.Error("it still waits")
		}
	})
}
