//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
)

// A fakeJob calls itself when it starts.
type fakeJob func()

func (fakeJob) mayStart() bool { return true }
func (j fakeJob) start()       { j() }

// A slotsRig has one slot, which is taken, and records who gets it.
type slotsRig struct {
	slots
	order []string
}

func newSlotsRig() *slotsRig {
	r := &slotsRig{slots: slots{free: 1}}
	r.submit(fakeJob(func() {}), laneFull)
	return r
}

func (r *slotsRig) add(l lane, names ...string) {
	for _, name := range names {
		r.submit(fakeJob(func() { r.order = append(r.order, name) }), l)
	}
}

func (r *slotsRig) want(t *testing.T, order ...string) {
	t.Helper()
	for range order {
		r.finish()
		synctest.Wait()
	}
	if !slices.Equal(r.order, order) {
		t.Errorf("order %q, want %q", r.order, order)
	}
}

func TestCalmHandshakesKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSlotsRig()
		r.add(laneFull, "1", "2", "3")
		time.Sleep(pacing.MaxQueueDelay - time.Millisecond)
		r.want(t, "1", "2", "3")
	})
}

func TestNewestHandshakeStartsFirstInALongQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSlotsRig()
		r.add(laneFull, "old")
		time.Sleep(pacing.MaxQueueDelay)
		r.add(laneFull, "1", "2")
		r.want(t, "2", "1", "old")
	})
}

func TestClientHandshakesKeepTheirOrderUntilOneIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewHandshaker(new(tls.Config), HandshakeOptions{Client: true, Max: 1}).slots
		var order []int
		var entries []*pacing.WaitEntry[job]
		for i := range 6 {
			entries = append(entries, s.submit(fakeJob(func() { order = append(order, i) }), laneFull))
		}
		time.Sleep(time.Second)
		s.finish()
		s.withdraw(entries[2], laneFull)
		s.finish()
		time.Sleep(time.Second)
		s.finish()
		if want := []int{0, 1, 5, 3}; !slices.Equal(order, want) {
			t.Errorf("order %v, want %v", order, want)
		}
	})
}

func TestResumedHandshakesKeepTheirShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSlotsRig()
		r.add(laneFull, "full 1", "full 2", "full 3", "full 4")
		time.Sleep(time.Second)
		r.add(laneResuming, "resumed 1", "resumed 2")
		r.want(t, "resumed 1", "full 4", "resumed 2", "full 3", "full 2", "full 1")
	})
}

func TestStartedHandshakesGoFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSlotsRig()
		r.add(laneResuming, "new")
		for _, name := range []string{"started 1", "started 2"} {
			r.running++
			go func() {
				r.resume()
				r.order = append(r.order, name)
			}()
			synctest.Wait()
		}
		r.want(t, "started 1", "started 2", "new")
	})
}

// One slot does 100 handshakes a second, 250 clients arrive each second, and each leaves after 1 s.
func TestHandshakeGoodputUnderOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds, capacity = 20, 100
		s, inTime := &slots{free: 1}, 0
		for range seconds * 250 {
			arrived := time.Now()
			entry := s.submit(fakeJob(func() {
				if time.Since(arrived)+time.Second/capacity < time.Second {
					inTime++
				}
				time.AfterFunc(time.Second/capacity, s.finish)
			}), laneFull)
			time.AfterFunc(time.Second, func() { s.withdraw(entry, laneFull) })
			time.Sleep(time.Second / 250)
		}
		time.Sleep(2 * time.Second)
		if waiting, _ := s.waiting(); inTime < seconds*capacity*95/100 || waiting > 0 {
			t.Errorf("%d of %d possible handshakes ended in time; %d still wait", inTime, seconds*capacity, waiting)
		}
	})
}

// The wait for the first slot costs a handshake none of its time, but has a limit.
func TestHandshakeTimeLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &handshake{h: &Handshaker{opts: HandshakeOptions{Timeout: 5 * time.Second}, slots: new(slots)}, opened: time.Now()}
		time.Sleep(time.Second)
		s.enqueue(laneFull)
		time.Sleep(8 * time.Second)
		if left := s.remaining(); left != 2*time.Second {
			t.Errorf("%v left after 8 s in the queue, want 2 s", left)
		}
		s.waited.Store(int64(8 * time.Second))
		time.Sleep(3 * time.Second)
		if left := s.remaining(); left != time.Second {
			t.Errorf("%v left after 1 s before the queue and 3 s after it, want 1 s", left)
		}
	})
}
