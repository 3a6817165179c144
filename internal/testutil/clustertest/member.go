package clustertest

import (
	"context"
	"fmt"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/testutil/memnet"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A Member is one process. A restart creates a new Member with the same number and address, and no state.
// Goroutines that are started with its Tasks end with it.
type Member struct {
	*members.Members
	Number   int
	Settings *conf.Cluster
	Endpoint *memnet.Endpoint // the cluster port, which can also dial any other address from this member's host
	Logged   testkit.Log
}

// Host returns the IP address of a member.
func Host(i int) string { return fmt.Sprintf("10.0.0.%d", i) }

// Addr returns the cluster address of a member.
func Addr(i int) string { return Host(i) + ":5942" }

// Start starts a member, which has the cluster key, and all others as its seeds.
func (c *Cluster) Start(i int) *Member {
	c.T.Helper()
	c.Notef("start %d", i)
	c.size = max(c.size, i)
	m := &Member{Number: i, Settings: c.settings(i), Endpoint: c.Net.Attach(Addr(i))}
	call := func(hook func(*Member)) {
		if hook != nil {
			hook(m)
		}
	}
	call(c.Configure)
	m.Members = testkit.Must(members.New(m.options(), "test"))
	m.Report.Member = m.ID
	m.Offer = func(state balance.State, _ map[[2]string]bool) *balance.Advert {
		return &balance.Advert{State: state, Name: m.Settings.MemberName}
	}
	call(c.BeforeJoin)
	m.Activate(func(_, _ string) bool { return true })
	if err := m.Join(m.Tasks.Ctx, nil); err != nil {
		c.T.Fatal(err)
	}
	c.running[i] = m
	call(c.AfterJoin)
	m.Own.Publish(balance.Up)
	return m
}

func (c *Cluster) settings(i int) *conf.Cluster {
	uri := func(i int) conf.URI { return testkit.Must(conf.ParseURI("tcp://" + Addr(i))) }
	s := &conf.Cluster{
		Name: "test", MemberName: fmt.Sprint("m", i), Accepts: []conf.URI{uri(i)},
		Profile: conf.FastProfile, Keys: [][]byte{[]byte("0123456789abcdef")},
	}
	for seed := 1; seed <= c.size; seed++ {
		s.Connects = append(s.Connects, uri(seed))
	}
	return s
}

func (m *Member) options() members.Options {
	log, group := m.Logged.Logger(), tasks.New()
	return members.Options{
		Config: &conf.Config{Cluster: m.Settings}, Transport: m.Endpoint, Tasks: group, Lifetime: group,
		Log: log, Report: &report.Reporter{Log: log, Journal: new(record.Journal)}, Panics: &panics.Catcher{Logger: log},
		Dialer: &backends.Dialer{Log: log, Tasks: group, Names: new(resolver.Resolver)}, Verify: func(string) {},
	}
}

// Crash ends a member as kill -9 does: its connections close, and it tells nobody.
func (c *Cluster) Crash(i int) {
	c.Notef("crash %d", i)
	c.running[i].Joined.Shutdown()
	c.remove(i)
}

// Stop has a member leave the cluster gracefully.
func (c *Cluster) Stop(i int) {
	c.Notef("stop %d", i)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	c.running[i].Own.Publish(balance.Draining)
	c.running[i].Leave(ctx)
	c.remove(i)
}

func (c *Cluster) remove(i int) {
	c.running[i].Tasks.End()
	delete(c.running, i)
}
