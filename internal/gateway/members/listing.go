package members

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A listing prints the members of a cluster and its balancer map, whenever they change.
type listing struct {
	log     *slog.Logger
	report  *report.Reporter
	tasks   *tasks.Group
	table   *balance.Directory
	due     atomic.Bool              // a change will be printed soon
	printed atomic.Pointer[[]string] // the state printed last

	mu        sync.Mutex        // held while a plain log gets its lines
	balancers []balance.Mapping // that a plain log has seen
	avoided   map[string]bool   // the members that have been logged as avoided
}

// members prints the member list banner. The states printed from then on
// list the same members.
func (p *listing) members(list []cluster.Member) {
	var b strings.Builder
	fmt.Fprintf(&b, "\n\nMembers [%d] {\n", len(list))
	lines := []string{"Current cluster members:"}
	for _, m := range list {
		fmt.Fprintf(&b, "\tMember [%s]", strings.TrimPrefix(m.ID, "tcp://"))
		if m.Self {
			b.WriteString(" this")
		}
		b.WriteByte('\n')
		lines = append(lines, "      member: "+m.ID)
	}
	b.WriteString("}\n")
	lines = append(lines, mapTitle)
	p.printed.Store(&lines)
	p.report.Infof("%s", b.String())
}

// mapTitle stands between the members and the balancer map.
const mapTitle = "Current shared balancer map:"

// Print prints the members of the last banner and the balancer map.
// Without a cluster there is nothing to print.
func (p *listing) Print() { p.printIf(func(_, _ []string) bool { return true }) }

// printChange prints the state when it is not what was printed last.
func (p *listing) printChange() {
	p.printIf(func(last, lines []string) bool { return !slices.Equal(last, lines) })
}

// dumpDelay gathers the balancer changes of a moment into one listing.
const dumpDelay = 250 * time.Millisecond

// soon has the changes of the next dumpDelay reported together.
func (p *listing) soon() {
	if p.tasks.Ctx.Err() != nil || !p.due.CompareAndSwap(false, true) {
		return
	}
	p.tasks.Go(func() {
		tasks.Pause(p.tasks.Ctx, dumpDelay)
		p.due.Store(false)
		if p.tasks.Ctx.Err() == nil {
			p.printChange()
		}
	})
}

func (p *listing) printIf(due func(last, lines []string) bool) {
	for {
		last := p.printed.Load()
		if last == nil {
			return
		}
		if p.report.Plain.Load() {
			p.printChangedBalancers()
			return
		}
		lines := slices.Clone((*last)[:slices.Index(*last, mapTitle)+1])
		for _, m := range p.table.Snapshot() {
			lines = append(lines, m.String())
		}
		if !due(*last, lines) {
			return
		}
		// Another banner or state came between when the swap fails.
		if p.printed.CompareAndSwap(last, &lines) {
			for _, l := range lines {
				p.log.Info(l)
			}
			return
		}
	}
}

// printChangedBalancers gives a plain log one line for each balancer whose targets have changed.
func (p *listing) printChangedBalancers() {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := make(map[string]string)
	for _, m := range p.balancers {
		before[m.Balancer] = m.String()
	}
	p.balancers = p.table.Snapshot()
	for _, m := range p.balancers {
		if line := m.String(); line != before[m.Balancer] {
			p.log.Info(strings.TrimSpace(line))
		}
		delete(before, m.Balancer)
	}
	for _, uri := range slices.Sorted(maps.Keys(before)) {
		p.log.Info(strings.TrimSpace(balance.Mapping{Balancer: uri}.String()))
	}
}

// offer tells support staff what this member added to the balancer map
// and what it took away.
func (p *listing) offer(before, now *balance.Advert) {
	if !p.log.Enabled(p.tasks.Ctx, slog.LevelDebug) {
		return
	}
	was, is, targets := offered(before), offered(now), p.targets()
	for _, uri := range slices.Sorted(maps.Keys(is)) {
		if added := report.Without(is[uri], was[uri]); len(added) > 0 {
			p.report.Debugf("Added balance URIs %s, new global list is %s", uriList(added), uriList(targets[uri]))
		}
	}
	for _, uri := range slices.Sorted(maps.Keys(was)) {
		if removed := report.Without(was[uri], is[uri]); len(removed) > 0 {
			p.report.Debugf("Removed balance URIs %s, new global list is %s", uriList(removed), uriList(targets[uri]))
		}
	}
}

// cleanup tells support staff what the map lost with a member; last is
// what it offered, nil for nothing.
func (p *listing) cleanup(id string, last *balance.Advert) {
	p.report.Debugf("Cleaning up balancer cluster state for member %s", id)
	targets := p.targets()
	for _, uri := range slices.Sorted(maps.Keys(offered(last))) {
		p.report.Debugf("Removed balanced URIs for cluster member %s, new global list: %s", id, uriList(targets[uri]))
	}
}

// offered lists an advert's targets by balance URI.
func offered(a *balance.Advert) map[string][]string {
	if a == nil || a.State != balance.Up {
		return nil
	}
	m := make(map[string][]string)
	for _, e := range a.Entries {
		m[e.Balance] = append(m[e.Balance], e.Targets...)
	}
	return m
}

// targets lists every member's targets by balance URI.
func (p *listing) targets() map[string][]string {
	all := make(map[string][]string)
	for _, m := range p.table.Snapshot() {
		for _, t := range m.Targets {
			all[m.Balancer] = append(all[m.Balancer], t.URI)
		}
	}
	return all
}

func uriList(uris []string) string { return "[" + strings.Join(uris, ", ") + "]" }
