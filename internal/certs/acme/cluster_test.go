//go:build unix && !race

package acme_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/testutil/clustertest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const public = "gw.test"

// A simulation is a cluster whose members start with empty disks, and a CA that takes five seconds for an order.
type simulation struct {
	*clustertest.Cluster
	lifetime  time.Duration
	configure func(member int, o *acme.Options)

	mu       sync.Mutex
	orders   []int // the member of each
	failures int   // how many of the first orders fail
}

func simulate(t *testing.T, seeds uint64, test func(*simulation)) {
	t.Parallel()
	for seed := range seeds {
		clustertest.Run(t, seed, func(c *clustertest.Cluster) {
			s := &simulation{Cluster: c, lifetime: 90 * 24 * time.Hour, configure: func(int, *acme.Options) {}}
			c.BeforeJoin, c.AfterJoin = s.build, s.start
			test(s)
		})
	}
}

func (s *simulation) build(m *clustertest.Member) {
	o := acme.Options{Directory: acme.UnreachableCA, Folder: s.T.TempDir(), Hosts: []string{public}, Starting: true, Changed: m.Own.Republish}
	o.Ask = func(ctx context.Context, id string, q []byte) ([]byte, error) { return m.Joined.AskSecret(ctx, id, q) }
	s.configure(m.Number, &o)
	m.ACME = acme.New(o)
	m.Offer = func(state balance.State, _ map[[2]string]bool) *balance.Advert {
		return &balance.Advert{State: state, Name: m.Settings.MemberName, Challenges: m.ACME.State()}
	}
}

func (s *simulation) start(m *clustertest.Member) {
	m.Joined.HandleSecrets(m.ACME.Respond)
	m.ACME.StartWith(s.lifetime, func(ctx context.Context, _ string) error {
		s.mu.Lock()
		s.orders = append(s.orders, m.Number)
		fails := len(s.orders) <= s.failures
		s.mu.Unlock()
		if fails {
			return errors.New("the CA is unreachable")
		}
		select {
		case <-ctx.Done():
		case <-time.After(5 * time.Second):
		}
		return ctx.Err()
	})
	m.Tasks.Go(func() { <-m.Tasks.Ctx.Done(); m.ACME.Close() })
}

func (s *simulation) ordered() []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.orders)
}

// agree reports whether every member has stored all its certificates, and the same version for the public name.
func (s *simulation) agree() bool {
	want := s.Running()[0].ACME.StoredVersion(public)
	return !slices.ContainsFunc(s.Running(), func(m *clustertest.Member) bool {
		return m.ACME.StoredVersion(public) != want || slices.ContainsFunc(m.ACME.Hosts(), func(h string) bool { return m.ACME.StoredVersion(h) == 0 })
	})
}

func (s *simulation) wantOrders(want int) {
	s.T.Helper()
	s.Within(45*time.Second, "all members have their certificates", s.agree)
	time.Sleep(15 * time.Second)
	if got := s.ordered(); len(got) != want {
		s.T.Fatalf("orders by the members %v, want %d orders", got, want)
	}
}

func TestTenRolloutsMakeOneOrderForEachName(t *testing.T) {
	testkit.Slow(t)
	simulate(t, 2, func(s *simulation) {
		s.configure = func(i int, o *acme.Options) { o.Hosts = append(o.Hosts, fmt.Sprintf("m%d.test", i)) }
		s.StartAll(3)
		s.wantOrders(4)
		for i := range 30 {
			s.Stop(1 + i%3)
			m := s.Start(1 + i%3)
			s.Within(10*time.Second, "the replacement is ready", func() bool { return !m.ACME.IsFetching() })
			if !s.agree() {
				s.T.Fatal("the replacement is ready without its certificates")
			}
		}
		s.wantOrders(4)
	})
}

func TestAnotherMemberTakesOverAnOrder(t *testing.T) {
	testkit.Slow(t)
	for _, fault := range []string{"crash", "partition", "failure"} {
		t.Run(fault, func(t *testing.T) {
			simulate(t, 3, func(s *simulation) {
				if fault == "failure" {
					s.failures = 1
				}
				s.StartAll(4)
				s.Within(time.Minute, "an order", func() bool { return len(s.ordered()) > 0 })
				switch first := s.ordered()[0]; fault {
				case "crash":
					s.Crash(first)
				case "partition":
					s.Partition(first)
					time.Sleep(time.Minute)
					s.Heal()
				}
				s.wantOrders(2)
			})
		})
	}
}

func TestOneRenewalReachesAllMembers(t *testing.T) {
	testkit.Slow(t)
	for _, shared := range []bool{false, true} {
		t.Run(fmt.Sprint("shared disk ", shared), func(t *testing.T) {
			simulate(t, 2, func(s *simulation) {
				s.lifetime = 3 * time.Minute
				if folder := s.T.TempDir(); shared {
					s.configure = func(_ int, o *acme.Options) { o.Folder = folder }
				}
				s.StartAll(3)
				for orders := 1; orders <= 3; orders++ {
					before := s.Member(1).ACME.StoredVersion(public)
					s.Within(s.lifetime/2, "an order", func() bool { return len(s.ordered()) >= orders })
					s.Within(10*time.Second, "a new certificate", func() bool { return s.Member(1).ACME.StoredVersion(public) > before })
					s.wantOrders(orders)
					for _, m := range s.Running() {
						if failure := m.ACME.Failure(public); strings.Contains(failure, "another member") {
							s.T.Errorf("member %d reports the failure %q", m.Number, failure)
						}
					}
				}
			})
		})
	}
}

// Short lifetimes keep elections going throughout the faults. Afterwards no claim is stuck, and a renewal takes one order.
func TestElectionRecoversFromPartitionsAndCrashes(t *testing.T) {
	testkit.Slow(t)
	simulate(t, 4, func(s *simulation) {
		s.lifetime = 3 * time.Minute
		s.StartAll(5)
		s.Chaos(20, func() {})
		s.Within(time.Minute, "all members have the same certificate", s.agree)
		before := len(s.ordered())
		s.Within(s.lifetime/2, "a renewal", func() bool { return len(s.ordered()) > before })
		s.wantOrders(before + 1)
		if !s.agree() {
			s.T.Error("the renewal has not reached all members")
		}
	})
}
