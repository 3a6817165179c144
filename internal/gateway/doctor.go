package gateway

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A doctor diagnoses faults. It runs thorough checks for 'kzfast doctor', and collects alarms once a second.
type doctor struct {
	explain  func(api.Inquiry) (*api.Explanation, error)
	cfg      *conf.Config
	panics   *panics.Catcher
	member   string
	checks   []doctorCheck
	troubles []func(time.Time) []api.Trouble
}

// A doctorCheck is one check of 'kzfast doctor'. run returns the problems that it finds. It may use the network, and
// must return when its context ends.
type doctorCheck struct {
	name   string // name is the check's name in the report.
	okText string // okText is reported if the check finds no problem. It is "" if such a result is inconclusive.
	run    func(context.Context) []api.Finding
}

// doctor returns the checks and alarm sources of this generation, which the components themselves implement.
//
// To add an alarm, write a function that returns the current problems. Give each a unique name, an About that tells two
// instances apart, the cause and the remedy. Set Lasts so that a brief glitch does not raise it. Identical alarms of
// several members are merged, unless the name is in ownAlarms of admin/api/alarm.go. Then add the name to the table in
// docs/reference/api.md.
func (g *Gateway) doctor() *doctor {
	d := &doctor{cfg: g.cfg, panics: &g.panics, member: g.members.ID}
	d.checks = []doctorCheck{
		{"open files", "the open file limit is high enough", d.checkFiles},
		{"io_uring", "busy event loops send through io_uring", g.process.CheckIOUring},
		{"addresses", "the host names given to clients resolve", d.checkNames},
		{"public names", "balancer host names resolve to this member, and only to members", g.members.CheckPublicNames},
		{"client ports", "this member can reach all ports that clients are sent to", g.members.Reach.Check},
		{"certificates", "all parts of the certificate files are used", g.stores.Check},
		{"back ends", "all backends that are in use respond", g.backends.Check},
		{"login servers", "", g.logins.Check},
		{"seeds", "all configured members have joined", members.Discovery{Members: g.members}.CheckSeeds},
		{"multicast", "members receive each other's multicast announcements", members.Discovery{Members: g.members}.CheckMulticast},
		{"udp", "members reach each other over UDP and TCP", g.members.CheckUDP},
		{"member names", "member names are unique", g.members.CheckMemberNames},
		{"configuration", "", d.checkNotes},
	}
	backends := func(now time.Time) []api.Trouble { return g.services.blameFeedPaths(g.backends.Troubles(now)) }
	d.troubles = []func(time.Time) []api.Trouble{backends, g.services.handoverLoops, g.members.Troubles, g.members.LeftOut, g.refusals.Troubles, g.logins.Troubles, g.stores.Troubles, g.process.Troubles}
	d.troubles = append(d.troubles, g.network.Troubles, g.report.Troubles, g.relayed.Troubles, func(now time.Time) []api.Trouble { return accept.OverloadAlarms(g.listeners, now) })
	d.troubles = append(d.troubles, members.Verdicts{Members: g.members}.Troubles) // Added after g.members.Troubles, so that its member_unreached alarm takes precedence.
	d.troubles = append(d.troubles, func(time.Time) []api.Trouble { return missingAlarms(g.opts.Missing) })
	return d
}

// Examine implements [admin.Doctor].
func (d *doctor) Examine(ctx context.Context) []api.Finding {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return d.examine(ctx, d.checks)
}

func (d *doctor) examine(ctx context.Context, each []doctorCheck) []api.Finding {
	found := make([][]api.Finding, len(each))
	var all sync.WaitGroup
	for i, c := range each {
		all.Go(func() {
			err := d.panics.Run("doctor, "+c.name, func() error { found[i] = c.run(ctx); return nil })
			switch {
			case err != nil:
				found[i] = []api.Finding{report.Finding(api.Warning, panics.Remedy, "not checked: %v", err)}
			case len(found[i]) == 0 && c.okText != "":
				found[i] = []api.Finding{{Text: c.okText}}
			}
			for j := range found[i] {
				found[i][j].Member, found[i][j].Check = d.member, c.name
			}
		})
	}
	all.Wait()
	return slices.Concat(found...)
}

// Troubles implements [admin.Troubles].
func (d *doctor) Troubles(now time.Time) (list []api.Trouble) {
	for _, look := range d.troubles {
		_ = d.panics.Run("alarms of the gateway", func() error {
			list = append(list, look(now)...)
			return nil
		})
	}
	return list
}

// fewFiles is the open file limit below which the doctor warns. Common system defaults are too low for a busy gateway.
const fewFiles = 4096

func (d *doctor) checkFiles(context.Context) []api.Finding {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || uint64(limit.Cur) >= max(fewFiles, uint64(d.cfg.Gateway.MaximumConnections)) {
		return nil
	}
	return []api.Finding{report.Finding(api.Warning, "raise it: LimitNOFILE=infinity in the systemd unit, or ulimit -n before the start",
		"the process is limited to %d open files, and each client needs one", limit.Cur)}
}

// checkNames reports the host names of accept URIs that do not resolve. Clients connect or are redirected to these
// names.
func (d *doctor) checkNames(ctx context.Context) (list []api.Finding) {
	seen := make(map[string]bool)
	for s := range d.cfg.Started {
		for _, a := range s.Accepts {
			host := a.URI.Host
			if _, err := netip.ParseAddr(host); err == nil || seen[host] || check.Unnamed(a.URI) || a.URI.IsWildcard() || a.Bind.Pipe != "" {
				continue
			}
			seen[host] = true
			if _, err := resolver.Default.Query(ctx, host); err != nil {
				list = append(list, report.Finding(api.Critical, "add it to DNS, or to the hosts files of members and clients",
					"the host of %s does not resolve: %v", a.URI, err))
			}
		}
	}
	return list
}

// checkNotes reports the advisory warnings about the configuration. They do not count as faults, so they do not change
// the exit status of 'kzfast doctor'.
func (d *doctor) checkNotes(context.Context) (list []api.Finding) {
	for _, note := range check.Notes(d.cfg) {
		text, remedy, _ := strings.CutLast(note, "; ")
		list = append(list, report.Finding(api.Info, remedy, "%s", text))
	}
	return list
}

// ExplainRequest implements [admin.Doctor].
func (d *doctor) ExplainRequest(q api.Inquiry) (*api.Explanation, error) {
	return d.explain(q)
}

// missingAlarms returns an alarm for each resource that the process could not open, and runs without.
func missingAlarms(resources *missing.Resources) (list []api.Trouble) {
	for _, r := range resources.List() {
		a := api.Alarm{
			Name: "resource_missing", Severity: api.Warning, About: r.Name,
			Text: fmt.Sprintf("this member runs without %s, and keeps trying: %v", r.Name, r.Err), Remedy: r.Remedy,
		}
		if r.Critical {
			a.Severity = api.Critical
		}
		list = append(list, api.Trouble{Alarm: a})
	}
	return list
}
