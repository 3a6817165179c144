package upstream

import (
	"testing"
	"testing/synctest"
	"time"
)

// A stalled is a pool whose only backend is frozen, with ten new paced clients a second.
type stalled struct {
	*rig
	loop    loop
	held    []*Lease // they keep the others waiting until the backend resumes
	clients []*pacedClient
}

type pacedClient struct {
	Lease
	arrived, served time.Time
}

// newStalled returns after 6 s. A client calls giveUp, if that is not nil, once it has waited for 3 s.
func newStalled(t *testing.T, giveUp func(i int, l *Lease)) *stalled {
	const slots = 100
	s := &stalled{rig: newRig(t, 1, Options{Maximum: slots})}
	for range slots {
		s.held = append(s.held, s.connect(Request{}))
	}
	for i := range 60 {
		time.Sleep(100 * time.Millisecond)
		c := &pacedClient{Lease: s.NewLease(Request{}), arrived: time.Now()}
		c.Admission().beginPacing(c.arrived)
		c.Admission().Wait(c.arrived.Add(30*time.Second), s.loop.Post, func(err error) {
			if err != nil {
				t.Errorf("client %d: %v", i, err)
			}
			c.served = time.Now()
		})
		if s.clients = append(s.clients, c); i >= 30 && giveUp != nil {
			giveUp(i-30, &s.clients[i-30].Lease)
		}
	}
	pacer := &s.Endpoints()[0].pacer
	pacer.Served(time.Millisecond)
	s.queue.OnRoom(pacer)
	for _, l := range s.held {
		l.Release()
	}
	return s
}

// servedAfter returns how many clients have been passed on after d more.
func (s *stalled) servedAfter(d time.Duration) (n int) {
	time.Sleep(d)
	synctest.Wait()
	s.loop.Settle()
	for _, c := range s.clients {
		if !c.served.IsZero() {
			n++
		}
	}
	return n
}

// respond has the backend respond to the newest ten clients, one after each pause.
func (s *stalled) respond(pause time.Duration) {
	for _, c := range s.clients[50:] {
		time.Sleep(pause)
		c.Responded(200)
	}
}

func leave(_ int, l *Lease) { l.Release() }

func TestClientsAboutToGiveUpAreDeferredAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStalled(t, leave)
		first := s.servedAfter(0)
		s.respond(70 * time.Millisecond)
		wants(t, "clients passed on at once, after slow responses, and once they have proved patient",
			[]int{first, s.servedAfter(0), s.servedAfter(2500 * time.Millisecond)}, 10, 10, 30)
	})
}

func TestFastBackendGetsAllClientsAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStalled(t, leave)
		s.servedAfter(0)
		s.respond(time.Millisecond)
		wants(t, "clients passed on", []int{s.servedAfter(0)}, 30)
	})
}

func TestPatientClientsAreNotDeferredAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newStalled(t, nil).servedAfter(0)
		most := newStalled(t, func(i int, l *Lease) {
			if i%3 == 0 {
				l.Release()
			}
		}).servedAfter(0)
		wants(t, "clients passed on if none leaves, and if a third does", []int{all, most}, 60, 50)
	})
}

func TestDataOfClosedClientsIsSpreadOutAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStalled(t, func(i int, l *Lease) {
			if !l.Admission().ClientClosed() {
				t.Errorf("client %d has closed late, and has not given up", i)
			}
		})
		wants(t, "clients passed on at once, and in half of their wait", []int{s.servedAfter(0), s.servedAfter(14 * time.Second)}, 10, 60)
	})
}
