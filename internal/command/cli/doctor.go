package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newDoctor(o Options) *cobra.Command {
	c := command(o, &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose the setup of all members and suggest fixes",
		Long: `Check clocks, ports, host names, certificates, limits and connectivity on all members.
The exit status is 1 if a problem is found. A result of "info", such as a URL that bypasses
a login, does not change it.

With --clients, check instead whether this host can hold that many clients, and print the
settings to change. This needs no running gateway.`,
		Example: `  kzfast doctor
  kzfast doctor --clients 500000 --tls --proxied`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		l, err := get[api.List[api.Finding]](t.gateway, "doctor", nil)
		if err != nil {
			return err
		}
		return showFaults(t, l, l, slices.ContainsFunc(l.Items, isFault), func() { t.printFindings(l.Items) })
	}).Command
	addSizing(c)
	return c
}

func isFault(f api.Finding) bool {
	return f.Severity == api.Warning || f.Severity == api.Critical
}

// printFindings prints the findings, faults first. A finding reported by several members is printed once.
func (t *talk) printFindings(list []api.Finding) {
	out := &table{titles: []string{"CHECK", "RESULT", "FOUND BY", "WHAT"}}
	members := make(map[api.Finding][]string)
	var different []api.Finding
	for _, f := range list {
		member := t.called(f.Member)
		f.Member = ""
		if members[f] == nil {
			different = append(different, f)
		}
		members[f] = append(members[f], member)
	}
	slices.SortStableFunc(different, func(a, b api.Finding) int { return rank(a) - rank(b) })
	for _, f := range different {
		out.add(f.Check, cmp.Or(string(f.Severity), "ok"), strings.Join(members[f], ", "), f.Text+remedy(f.Remedy))
	}
	t.print(out)
}

// rank puts faults before notes, and notes before passed checks. Faults that keep a cluster from forming come first,
// because they cause many others.
func rank(f api.Finding) int {
	switch {
	case isFault(f) && f.Check == "member address":
		return -2
	case isFault(f) && (f.Check == "seeds" || f.Check == "multicast"):
		return -1
	case isFault(f):
		return 0
	case f.Severity != "":
		return 1
	}
	return 2
}
