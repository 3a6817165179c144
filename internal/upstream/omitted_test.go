package upstream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A namedPool has one backend, whose name resolves to replicas at 192.0.2.N.
type namedPool struct {
	*Pool
	t *testing.T

	mu      sync.Mutex
	answer  []byte
	stopped byte
}

func withNamedPool(t *testing.T, o Options, first []byte, test func(*namedPool)) {
	synctest.Test(t, func(t *testing.T) {
		p := &namedPool{t: t, answer: first}
		o.Hosts, o.Resolver = []string{"app"}, &resolver.Resolver{System: p.lookUp}
		defer o.Resolver.Stop()
		name := o.Resolver.Hold("app")
		p.Pool = New([]*Backend{{URI: "http://app/", Probe: p.probe, Addrs: func() (list []netip.AddrPort) {
			for _, a := range name.Addrs() {
				list = append(list, netip.AddrPortFrom(a, 80))
			}
			return list
		}}}, o, discard)
		p.Start()
		defer p.Stop()
		test(p)
	})
}

func (p *namedPool) lookUp(context.Context, string, string) (list []netip.Addr, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range p.answer {
		list = append(list, netip.AddrFrom4([4]byte{192, 0, 2, n}))
	}
	if list == nil {
		return nil, &net.DNSError{IsNotFound: true}
	}
	return list, nil
}

func (p *namedPool) probe(_ context.Context, addr netip.AddrPort) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if addr.Addr().As4()[3] == p.stopped {
		return syscall.ECONNREFUSED
	}
	return nil
}

// run keeps the pool in use for d, with that DNS answer and with one replica stopped, or none for 0.
func (p *namedPool) run(d time.Duration, stopped byte, answer ...byte) {
	p.mu.Lock()
	p.answer, p.stopped = answer, stopped
	p.mu.Unlock()
	for range d / time.Second {
		<-time.After(time.Second)
		p.Endpoints()
	}
	synctest.Wait()
}

func (p *namedPool) replicaFor(r Request) byte {
	p.t.Helper()
	l := p.NewLease(r)
	defer l.Release()
	if err := l.Acquire(); err != nil {
		p.t.Fatal(err)
	}
	return l.Endpoint().Addr.Addr().As4()[3]
}

// homes returns the replicas of 200 keys.
func (p *namedPool) homes(newSession bool) (list []byte) {
	for key := range uint64(200) {
		list = append(list, p.replicaFor(Request{Key: key + 1, NewSession: newSession}))
	}
	return list
}

func pinnedTo(n byte) Request {
	return Request{Key: 1, Pin: endpointID(netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, n}), 80))}
}

func eightOfTwelve(round byte) (list []byte) {
	for i := range byte(8) {
		list = append(list, (5*round+i)%12+1)
	}
	return list
}

func TestStickySessionsHoldThroughPartialAnswers(t *testing.T) {
	for _, sticky := range []Sticky{{}, {Cookie: "id"}, {SessionHeader: "Id"}} {
		for _, active := range []bool{false, true} {
			withNamedPool(t, Options{Policy: Hash, Sticky: sticky, ActiveChecks: active}, eightOfTwelve(0), func(p *namedPool) {
				p.run(time.Minute, 0, eightOfTwelve(1)...)
				homes := p.homes(false)
				for round := range byte(15) {
					answer := eightOfTwelve(round)
					if p.run(time.Minute, 0, answer...); !slices.Equal(p.homes(false), homes) {
						p.t.Fatalf("%+v: hashed keys have moved with the answer %v", sticky, answer)
					}
					for n := byte(1); n <= 12; n++ {
						if got := p.replicaFor(pinnedTo(n)); got != n {
							p.t.Fatalf("%+v: a session has moved from %d to %d", sticky, n, got)
						}
					}
					if got := p.homes(true); slices.ContainsFunc(got, func(n byte) bool { return !slices.Contains(answer, n) }) {
						p.t.Fatalf("new sessions go to %v with the answer %v", got, answer)
					}
				}
			})
		}
	}
}

func TestRemovedAddressKeepsOnlyItsPinsForTenMinutes(t *testing.T) {
	for _, c := range []struct{ before, after []byte }{
		{[]byte{1}, []byte{2}},
		{[]byte{1, 2, 3}, []byte{2, 3, 4}},
		{[]byte{1, 2, 3, 4, 5, 6, 7, 8, 9}, []byte{2, 3, 4, 5, 6, 7, 8, 9}},
	} {
		withNamedPool(t, Options{Policy: Hash, Sticky: Sticky{Cookie: "id"}}, c.before, func(p *namedPool) {
			for range 10 {
				p.run(time.Minute, 0, c.after...)
				if p.replicaFor(pinnedTo(1)) != 1 || slices.Contains(p.homes(false), 1) || slices.Contains(p.homes(true), 1) {
					p.t.Fatalf("%v: the pin leads to %d, and keys to %v", c, p.replicaFor(pinnedTo(1)), p.homes(false))
				}
			}
			p.run(2*time.Minute, 0, c.after...)
			if _, retired := p.backends[0].Addresses(); p.replicaFor(pinnedTo(1)) == 1 || len(retired) > 0 {
				p.t.Errorf("%v: the address is not forgotten", c)
			}
		})
	}
}

func TestOmittedAddressThatFailedIsNotUsedUntilItIsListed(t *testing.T) {
	withNamedPool(t, Options{Policy: Hash, Sticky: Sticky{Cookie: "id"}}, []byte{1, 2}, func(p *namedPool) {
		p.run(time.Minute, 0, 2)
		p.run(7*time.Second, 1, 2)
		p.run(time.Minute, 0, 2) // another application has the address
		if _, retired := p.backends[0].Addresses(); p.replicaFor(pinnedTo(1)) == 1 || len(retired) > 0 || !p.backends[0].Up() {
			p.t.Errorf("the pin leads to %d; %d retired; up: %v", p.replicaFor(pinnedTo(1)), len(retired), p.backends[0].Up())
		}
		if p.run(time.Minute, 0, 1, 2); !slices.Contains(p.homes(true), 1) {
			p.t.Error("the address is listed again, but gets no clients")
		}
	})
}

func TestSuccessorOfADrainedAddressIsFoundAtOnce(t *testing.T) {
	withNamedPool(t, Options{}, []byte{1}, func(p *namedPool) {
		p.backends[0].SetDrains(Drains{p.Endpoints()[0].Addr: {}})
		p.run(5*time.Second, 1, 1)
		if p.run(2*time.Second, 1, 2); p.replicaFor(Request{}) != 2 {
			p.t.Error("the drained address gets the client")
		}
	})
}

func TestNameThatIsGoneEndsItsPins(t *testing.T) {
	withNamedPool(t, Options{Policy: Hash, Sticky: Sticky{Cookie: "id"}}, []byte{1, 2}, func(p *namedPool) {
		p.run(time.Minute, 0, 2)
		p.run(42*time.Second, 0)
		for n := range byte(3) {
			l := p.NewLease(pinnedTo(n))
			if err := l.Acquire(); !errors.Is(err, outage.ErrUnknownName) {
				p.t.Errorf("pinned to %d: %v", n, err)
			}
		}
	})
}

// twin returns another pool for the same name and policy, without active checks.
func (p *namedPool) twin(state *State) *namedPool {
	b, o := p.backends[0], p.o
	o.State, o.ActiveChecks = state, false
	return &namedPool{t: p.t, Pool: New([]*Backend{{URI: b.URI, Probe: b.Probe, Addrs: b.Addrs}}, o, discard)}
}

func TestOmittedAddressThatFailedStaysOutAfterAnUpgrade(t *testing.T) {
	withNamedPool(t, Options{Policy: Hash, Sticky: Sticky{Cookie: "id"}}, []byte{1, 2}, func(p *namedPool) {
		p.run(time.Minute, 1, 2)
		p.run(time.Minute, 0, 2) // another application has the address
		snapshot, _ := p.Snapshot()
		next := p.twin(nil)
		next.Restore(snapshot)
		next.Lookup("http://app/", netip.MustParseAddrPort("192.0.2.1:80")) // for a client that has yet to notice
		next.Start()
		defer next.Stop()
		if p.run(time.Second, 0, 2); next.replicaFor(pinnedTo(1)) == 1 {
			p.t.Error("a pinned session reaches the other application")
		}
	})
}

func TestRemovedAddressDoesNotVouchForItsBackend(t *testing.T) {
	withNamedPool(t, Options{Policy: Hash, Sticky: Sticky{Cookie: "id"}}, []byte{1}, func(p *namedPool) {
		p.Monitor()
		p.run(time.Minute, 2, 2)
		for range 20 {
			if p.run(time.Second, 2, 2); p.backends[0].Up() {
				p.t.Fatal("the backend is up although its only address is dead")
			}
		}
	})
}

func TestReloadForgetsTheChecksOfOmittedAddresses(t *testing.T) {
	withNamedPool(t, Options{Policy: Hash, Sticky: Sticky{Cookie: "id"}, ActiveChecks: true}, []byte{1, 2}, func(p *namedPool) {
		p.run(time.Minute, 1, 2)
		p.Pool = p.twin(p.State).Pool
		p.Activate()
		defer p.Stop()
		p.run(time.Minute, 0, 1, 2)
		p.backends[0].Evaluate(time.Now())
		<-time.After(2 * time.Minute)
		p.backends[0].Evaluate(time.Now())
		if h := p.Endpoints()[0].Health(); h.Condition != "" {
			p.t.Errorf("the address is back and works, but has %+v", h)
		}
	})
}

func TestDeadReplicaStaysDownThroughPartialAnswers(t *testing.T) {
	for _, active := range []bool{false, true} {
		withNamedPool(t, Options{ActiveChecks: active}, eightOfTwelve(0), func(p *namedPool) {
			b, dead := p.backends[0], p.Endpoints()[3]
			secondsDown := func(seconds int, round byte) (n int) {
				for range seconds {
					p.run(time.Second, 4, eightOfTwelve(round)...)
					if b.Evaluate(time.Now()); dead.isIn(b.Replicas()) && dead.Health().Condition == outage.Down {
						n++
					}
				}
				return n
			}
			secondsDown(45, 1) // omits it
			for round := range byte(6) {
				if n := secondsDown(40, round); n != 40 {
					p.t.Fatalf("active checks %v, answer %d: down for %d of 40 s", active, round, n)
				}
			}
			if secondsDown(160, 1); dead.isIn(b.Replicas()) {
				p.t.Error("it is still reported although no answer lists it")
			}
			secondsDown(40, 0)
			b.SetDrains(Drains{dead.Addr: {}})
			secondsDown(40, 1)
			if b.SetDrains(nil); secondsDown(5, 1) > 0 {
				p.t.Error("it is reported although it was drained and removed")
			}
		})
	}
}

func TestDiscoverFindsAndProbesNewAddresses(t *testing.T) {
	withNamedPool(t, Options{ActiveChecks: true}, []byte{1}, func(p *namedPool) {
		p.run(time.Second, 3, 1, 2, 3)
		p.backends[0].Discover(p.t.Context())
		if list := p.Endpoints(); len(list) != 3 || !list[1].Up() || list[1].Untested() || list[2].Up() {
			p.t.Errorf("want a working and a dead address added, got %v", list)
		}
	})
}
