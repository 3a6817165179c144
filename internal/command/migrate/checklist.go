package migrate

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// A Checklist is one of the two that KAAZING Gateway's guide gives for the step from 3.x.
type Checklist struct {
	Title string
	Items []Item
}

// An Item is one line of a checklist, with its number there.
type Item struct {
	Number int
	Text   string
	State  State
	Detail string // what was found, or what to do
	rules  []string
	others bool // concerns what members have in common
	dns    bool // concerns where names lead
}

// A State tells whether an item can be ticked off.
type State int

// The states.
const (
	Done State = iota
	Open
	Unknown
)

// String gives the mark of the state.
func (s State) String() string { return [...]string{"done", "open", "not known"}[s] }

// checklists hold the rules that stand for each item (config.md §15).
func checklists() []Checklist {
	return []Checklist{
		{"Cluster Migration Checklist", []Item{
			{Number: 1, Text: "the cluster has the same name in all members", rules: []string{"M-2", "C-1"}, others: true},
			{Number: 2, Text: "members find each other through one multicast address, or through their own addresses", rules: []string{"M-3", "M-4", "M-12", "C-9", "C-10", "C-12", "C-13", "KZ-13"}, others: true},
		}},
		{"Load Balancing Migration Checklist", []Item{
			{Number: 1, Text: "each balancer is bound to the address of its own member", rules: []string{"M-6", "M-7"}, others: true},
			{Number: 2, Text: "accept and balance URIs have the same port and path", rules: []string{"H-3", "H-4"}},
			{Number: 3, Text: "every member has every balancer", rules: []string{"M-9", "H-1"}, others: true},
			{Number: 4, Text: "balancer host names resolve to all members (DNS)", rules: []string{"M-10"}, dns: true},
		}},
	}
}

// tick fills in the checklists that concern the members. found is all that is known of them; resolved
// says whether name servers were asked.
func tick(members []*conf.Config, found conf.Diagnostics, resolved bool) (lists []Checklist) {
	members = slices.DeleteFunc(slices.Clone(members), func(c *conf.Config) bool { return c.Cluster == nil && c.Meetings != nil }) // which need none
	clustered := slices.ContainsFunc(members, func(c *conf.Config) bool { return c.Cluster != nil })
	names, alone, told := balancerNames(members), clustered && len(members) == 1, false
	for i, list := range checklists() {
		if i == 0 && !clustered || i == 1 && len(names) == 0 {
			continue
		}
		for j := range list.Items {
			x := &list.Items[j]
			open := Finding{At: placesOf(found, x.rules)}
			switch {
			case x.dns && (len(open.At) > 0 || !resolved):
				x.State, x.Detail = Open, strings.Join(names, ", ")+" must resolve to "+strings.Join(addresses(members, names), ", ")
			case len(open.At) > 0:
				x.State, x.Detail = Open, open.Places()
			case x.others && alone:
				x.State = Unknown
				if !told {
					x.Detail, told = "give the files of all members to this command", true
				}
			}
		}
		lists = append(lists, list)
	}
	return lists
}

// placesOf lists where one of the rules is broken.
func placesOf(found conf.Diagnostics, rules []string) (list []conf.Pos) {
	for _, d := range found {
		if slices.Contains(rules, d.Rule) && !slices.Contains(list, d.Pos) {
			list = append(list, d.Pos)
		}
	}
	return list
}

// balancerNames are the host names that clients know.
func balancerNames(members []*conf.Config) (names []string) {
	for _, c := range members {
		for s, a := range c.Accepts {
			if s.Type == "balancer" && !slices.Contains(names, a.URI.Host) && !assumed(a.URI.Host) {
				names = append(names, a.URI.Host)
			}
		}
	}
	return names
}

// addresses are those at which the members' balancers listen: of their binds, else of the cluster.
func addresses(members []*conf.Config, names []string) (list []string) {
	for _, c := range members {
		var own []string
		for s, a := range c.Accepts {
			if ip, err := netip.ParseAddr(a.Bind.Host); s.Type == "balancer" && err == nil && !ip.IsUnspecified() {
				own = append(own, a.Bind.Host)
			}
		}
		if len(own) == 0 && c.Cluster != nil {
			for _, u := range c.Cluster.Accepts {
				own = append(own, u.Host)
			}
		}
		list = append(list, own...)
	}
	slices.Sort(list)
	list = slices.DeleteFunc(slices.Compact(list), func(host string) bool {
		return host == "" || assumed(host) || slices.Contains(names, host)
	})
	if len(list) < len(members) || len(members) == 1 {
		list = append(list, "the addresses of all members")
	}
	return list
}
