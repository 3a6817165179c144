package cli

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newMembers(o Options) *cobra.Command {
	return command(o, &cobra.Command{
		Use:   "members",
		Short: "List cluster members with their state and load",
		Args:  cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		return show(t, "cluster", nil, func(c api.Cluster) error {
			t.println(clean(c.Sentence))
			t.names = namesOf(c.Members)
			memberTable(c.Members).write(t.out, t.colour)
			for _, m := range c.Members {
				if m.Silent != "" {
					t.note("%s did not respond: %s", clean(m.Name), clean(m.Silent))
				}
			}
			successes := newSuccessTable("MEMBER")
			for _, m := range c.Members {
				successes.addSuccess(short(m.Name), m.Success, m.Avoided)
			}
			successes.print(t)
			t.printAlarms(c.Alarms)
			return nil
		})
	}).Command
}

func memberTable(members []api.Member) *table {
	l := &table{titles: []string{"MEMBER", "STATE", ">SESSIONS", ">CPU", ">MEMORY", ">FILES", ">UPTIME", ">RTT", "VERSION", "ID"}}
	for _, m := range members {
		cpu, memory, files, rtt := "-", "-", "-", "-"
		if f := m.Figures; f != nil {
			cpu, memory, files = fmt.Sprintf("%.0f%%", 100*f.CPU), size(f.Memory), fmt.Sprint(f.Files)
		}
		if m.RTT > 0 {
			rtt = fmt.Sprintf("%.1fms", 1000*m.RTT)
		}
		name, id := short(m.Name), short(m.ID)
		if name == id || m.ID == api.StandaloneID {
			id = ""
		}
		if m.Self {
			name += " *"
		}
		uptime := "-"
		if m.State != api.Failed && m.State != api.Left {
			uptime = since(m.Started)
		}
		l.add(name, m.Condition(), fmt.Sprint(m.Sessions), cpu, memory, files, uptime, rtt, m.Version, id)
	}
	return l
}

// member finds the one that an operator names, by its id, its name or a part of them. The
// one that answers is "".
func (g *gateway) member(name string) (api.Member, error) {
	c, err := get[api.Cluster](g, "cluster", nil)
	if err != nil {
		return api.Member{}, err
	}
	var near []api.Member
	var names []string
	for _, m := range c.Members {
		switch {
		case name == "" && m.Self, name == m.ID, name == m.Name, name == strings.TrimPrefix(m.ID, "tcp://"):
			return m, nil
		case name != "" && (strings.Contains(m.ID, name) || strings.Contains(m.Name, name)):
			near = append(near, m)
		}
		names = append(names, clean(m.Name))
	}
	if len(near) == 1 {
		return near[0], nil
	}
	if len(near) > 1 {
		return api.Member{}, fail(Usage, "%q matches several members; there are %s", name, strings.Join(names, ", "))
	}
	return api.Member{}, fail(Usage, "no member %q; there are %s", name, strings.Join(names, ", "))
}

// of adds the member that an operator names, if he does, to the parameters of a request.
func (g *gateway) of(name string, q url.Values) error {
	if name == "" {
		return nil
	}
	m, err := g.member(name)
	q.Set("member", m.ID)
	return err
}

// memberFlag adds the flag by which a command concerns another member than the one that answers.
func (a *asking) memberFlag(value *string, usage string) {
	a.Flags().StringVar(value, "member", "", usage)
	a.offerFor("member", memberNames)
}

func memberNames(g *gateway) (names []string) {
	l, _ := get[api.Cluster](g, "cluster", nil)
	for _, m := range l.Members {
		names = append(names, m.Name+"\t"+string(m.State))
	}
	return names
}

// missing says which members are not in an answer, once for each reason.
func (t *talk) missing(list []api.Missing) {
	of := make(map[string][]string)
	for _, m := range list {
		of[m.Reason] = append(of[m.Reason], t.called(m.Member))
	}
	for _, reason := range slices.Sorted(maps.Keys(of)) {
		t.note("without %s: %s", clean(strings.Join(of[reason], ", ")), clean(reason))
	}
}

func (t *talk) printAlarms(alarms []api.Alarm) {
	if len(alarms) == 0 {
		return
	}
	t.println("")
	t.print(alarmTable(alarms))
}

// pollPause is between two looks at something that changes.
const pollPause = time.Second
