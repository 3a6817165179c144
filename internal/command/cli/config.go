package cli

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newConfig(o Options) *cobra.Command {
	var member string
	var set bool
	c := command(o, &cobra.Command{
		Use:   "config",
		Short: "Show the effective configuration, without secrets",
		Long: `Show the effective configuration, without secrets: first the settings of the file, then the
defaults of all other options that have an effect. JSON output has only the former.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		noteMember(t, member)
		m, err := t.member(member)
		if err != nil {
			return err
		}
		return show(t, "config", url.Values{"member": {m.ID}}, func(l api.List[api.Configuration]) error {
			if len(l.Items) == 0 {
				t.missing(l.Missing)
				return errNo
			}
			out := &table{titles: []string{">LINE", "SETTING", "VALUE"}}
			for _, c := range l.Items {
				if c.KindSummary != "" {
					c.File += " is a " + c.KindSummary
				}
				t.println(clean(c.File) + "\n")
				if !set {
					c.Settings = append(c.Settings, t.defaults(m.ID)...)
				}
				for _, s := range c.Settings {
					line := "default"
					if s.Line > 0 {
						line = strings.TrimPrefix(fmt.Sprint(s.File, ":", s.Line), ":")
					} else if set {
						continue
					}
					out.add(line, s.Path, s.Value)
				}
			}
			t.print(out)
			return nil
		})
	})
	c.Flags().BoolVar(&set, "set", false, "omit settings that have their default")
	c.memberFlag(&member, "show the configuration of this `member`")
	c.AddCommand(newConfigDiff(o))
	return c.Command
}

// defaults returns a member's default settings. Failing to get them is no error, since older releases do not list them.
func (t *talk) defaults(member string) []api.Setting {
	l, err := get[api.List[api.Configuration]](t.gateway, "config/defaults", url.Values{"member": {member}})
	if err != nil || len(l.Items) == 0 {
		t.note("this member did not list its defaults; see 'kzfast types'")
		return nil
	}
	return l.Items[0].Settings
}

func newConfigDiff(o Options) *cobra.Command {
	return command(o, &cobra.Command{
		Use:   "diff",
		Short: "List settings that differ between members",
		Long: `List settings that differ between members, except per-host settings. The exit status
is 1 if there are differences. Remote backends that differ are listed too, but leave the
exit status at 0, because that may be intended.`,
		Args: cobra.NoArgs,
	}, diffConfigs).Command
}

func diffConfigs(t *talk, _ []string) error {
	d, err := get[api.Differences](t.gateway, "config/diff", nil)
	if err != nil {
		return err
	}
	return showFaults(t, d, d.List, len(d.Items) > 0, func() { printDifferences(t, d) })
}

func printDifferences(t *talk, d api.Differences) {
	if len(d.Items) > 0 {
		t.print(differenceTable(d.Items))
	} else if len(d.Backends) == 0 {
		t.println("All members that responded have equivalent configurations.")
	}
	if len(d.Backends) > 0 {
		t.println("These backends differ between members, which may be intended:")
		t.print(differenceTable(d.Backends))
	}
}

func differenceTable(differences []api.Difference) *table {
	out := &table{titles: []string{"SETTING", "MEMBER", "VALUE"}}
	for _, d := range differences {
		for _, m := range slices.Sorted(maps.Keys(d.Values)) {
			out.add(d.Path, m, d.Values[m])
		}
		if len(d.Values) == 1 {
			out.add(d.Path, "others", "(not set)")
		}
	}
	return out
}
