package alarms

import (
	"fmt"
	"math"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Facts are what one member knows at one moment, as far as alarms depend on it.
type facts struct {
	now          time.Time
	cluster      string
	members      []api.Member // this one first
	balancers    []api.BalancerURI
	plenty       map[string]time.Time // when a balancer URI had more than one target last
	certificates []api.Certificate
	opened       float64 // clients of the last minute that got in
	refused      float64 // and that did not
	gossip       gossip
	troubles     []api.Trouble // that the gateway sees
	configured   time.Time     // when any member's settings changed last, as far as that was seen
}

// ConfigurationsDiffer is the name of the alarm for members with different settings.
const ConfigurationsDiffer = "configurations_differ"

// judge says what is wrong.
func (f *facts) judge() []cause {
	return slices.Concat(f.judgeMembers(), f.judgeConfigurations(), f.judgeClocks(), f.judgeBalancers(), f.judgeCertificates(), f.judgeSelf(), f.judgeGossip(), f.judgeTroubles())
}

func (f *facts) cause(name string, severity api.Severity, about, text, remedy string) cause {
	return cause{Alarm: api.Alarm{Name: name, Severity: severity, Member: f.members[0].ID, About: about, Text: text, Remedy: remedy}}
}

func (f *facts) judgeMembers() (list []cause) {
	alive := 0
	for _, m := range f.members {
		if m.Alive() {
			alive++
		}
		if m.State == api.Failed {
			c := f.cause("member_failed", api.Critical, m.ID, "member "+m.Title()+" has failed", "read the end of its log and restart it, or remove it with 'kzfast forget'")
			if m.Paused {
				c = f.cause("member_paused", api.Critical, m.ID, "member "+m.Title()+" is paused: its process exists but does not respond",
					"resume its virtual machine, or run 'kill -CONT' with its process ID; if nothing is stopped, check the load of its machine")
			}
			c.Since = m.Since
			list = append(list, c)
		}
	}
	if alive == 1 && len(f.members) > 1 {
		list = append(list, f.cause("last_member", api.Critical, "", fmt.Sprintf("only one of %d members is left: there is no redundancy", len(f.members)), "restart the other members"))
	}
	return list
}

func (f *facts) judgeConfigurations() []cause {
	byHash := make(map[[2]string][]string) // and by version: each writes down the same settings in its own way
	hashes := make(map[string]int)         // by version
	for _, m := range f.members {
		if m.Process != nil && m.Process.ConfigHash != "" {
			key := [2]string{m.Version, m.Process.ConfigHash}
			if byHash[key] == nil {
				hashes[m.Version]++
			}
			byHash[key] = append(byHash[key], m.Title())
		}
	}
	var groups []string
	for key, ids := range byHash {
		if hashes[key[0]] > 1 {
			groups = append(groups, strings.Join(ids, ", "))
		}
	}
	if groups == nil {
		return nil
	}
	slices.Sort(groups)
	c := f.cause(ConfigurationsDiffer, api.Warning, "", "members have different configurations: "+strings.Join(groups, " | "),
		"compare them in the Command Center or with 'kzfast config diff', and give all members the same settings")
	c.lasts, c.from = time.Minute, f.configured // members are reloaded one after the other, and each is asked every 30 s
	return []cause{c}
}

func (f *facts) judgeClocks() []cause {
	worst := slices.MaxFunc(f.members, func(a, b api.Member) int { return int(1000 * (math.Abs(a.Skew) - math.Abs(b.Skew))) })
	if math.Abs(worst.Skew) < 2 {
		return nil
	}
	c := f.cause("clocks_differ", api.Warning, "", fmt.Sprintf("the clocks of members differ by %.0f s, including the clock of %s", math.Abs(worst.Skew), worst.Title()),
		"synchronize all hosts with the same time servers (chrony, systemd-timesyncd)")
	c.lasts = 5 * time.Second
	return []cause{c}
}

func (f *facts) judgeBalancers() (list []cause) {
	for _, b := range f.balancers {
		switch n := b.Usable(); {
		case n == 0 && b.Reason != "": // the configuration makes it so, and the gateway says it at its start; or a missing tunnel, which has its own alarm
		case n == 0:
			list = append(list, f.cause("balancer_empty", api.Critical, b.URI, "no member serves clients of "+b.URI, "start a service that lists it in <balance>, or enable a target"))
		case n == 1 && f.now.Sub(f.plenty[b.URI]) < 24*time.Hour:
			c := f.cause("balancer_single", api.Warning, b.URI, "only one target is left for clients of "+b.URI, "run 'kzfast balancer' to see why the other targets get no clients")
			c.lasts = 5 * time.Minute
			list = append(list, c)
		}
	}
	return list
}

func (f *facts) judgeCertificates() (list []cause) {
	for _, c := range f.certificates {
		if c.Fault != "" {
			list = append(list, f.cause("certificate_expires", c.Severity, c.Store+" "+c.Alias, c.Fault, "renew it and put it, with its chain, into "+c.Store+"; the file is read again without a restart"))
		}
	}
	return list
}

func (f *facts) judgeSelf() (list []cause) {
	own := f.members[0].Figures
	if own == nil {
		return nil
	}
	add := func(name, text, remedy string) {
		c := f.cause(name, api.Warning, "", text, remedy)
		c.lasts = 10 * time.Second
		list = append(list, c)
	}
	if own.FilesLimit > 0 && own.Files > own.FilesLimit*8/10 {
		add("files_scarce", fmt.Sprintf("%d of %d file descriptors are in use", own.Files, own.FilesLimit), "raise LimitNOFILE of the unit, or ulimit -n")
	}
	if all := f.opened + f.refused; f.refused >= 20 && f.refused > .05*all {
		add("handshakes_fail", fmt.Sprintf("%.0f%% of the clients were rejected in the last minute", 100*f.refused/all), "'kzfast refusals' lists each reason with its remedy")
	}
	return list
}

func (f *facts) judgeGossip() (list []cause) {
	if f.cluster == "" {
		return nil
	}
	// The score rises whether this member or its peer is late. Without a live peer there are no probes to lower it.
	if f.gossip.health > 2 && slices.ContainsFunc(f.members[1:], api.Member.Alive) {
		c := f.cause("gossip_slow", api.Warning, "", "probes between this member and its peers are answered late or not at all; either side or the network may be the cause",
			"on each member, look for a busy CPU, a saturated network or a paused virtual machine")
		c.lasts = 30 * time.Second
		list = append(list, c)
	}
	for peer, lag := range f.gossip.lag {
		if lag > 10 {
			list = append(list, f.cause("record_late", api.Warning, peer, "the information about "+peer+" is stale: an announced update has not arrived", "check that members can reach each other's cluster port over TCP"))
		}
	}
	if f.gossip.readable && !local(f.members[0].ID) {
		list = append(list, f.cause("gossip_open", api.Warning, "", "cluster traffic is not protected by a key", "generate one with kzfast keys --make FILE and set it as <kz:key-file> on every member"))
	}
	return list
}

// local tells whether a member can only be reached from its own host.
func local(id string) bool {
	u, err := url.Parse(id)
	if err != nil {
		return false
	}
	a, err := netip.ParseAddr(u.Hostname())
	return err == nil && a.IsLoopback()
}

func (f *facts) judgeTroubles() (list []cause) {
	for _, t := range f.troubles {
		t.Member = f.members[0].ID
		list = append(list, cause{Alarm: t.Alarm, lasts: t.Lasts, from: t.Since})
	}
	return list
}
