package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newAlarms(o Options) *cobra.Command {
	return command(o, &cobra.Command{
		Use:   "alarms",
		Short: "List active alarms and their remedies",
		Long:  "List active alarms and their remedies. The exit status is 1 if an alarm is active,\nunless its severity is \"info\".",
		Args:  cobra.NoArgs,
	}, listAlarms).Command
}

func listAlarms(t *talk, _ []string) error {
	l, err := get[api.List[api.Alarm]](t.gateway, "alarms", nil)
	if err != nil {
		return err
	}
	isFault := func(a api.Alarm) bool { return a.Severity != api.Info }
	return showFaults(t, l, l, slices.ContainsFunc(l.Items, isFault), func() {
		if len(l.Items) == 0 {
			t.println("No active alarms.")
		} else {
			t.print(alarmTable(l.Items))
		}
	})
}

// showFaults prints a response with the list l as JSON or by printText. The exit status is 1 if hasFault.
func showFaults[T any](t *talk, response any, l api.List[T], hasFault bool, printText func()) (err error) {
	if t.json {
		err = t.printJSON(response)
	} else {
		printText()
	}
	t.missing(l.Missing)
	if err == nil && hasFault {
		return errNo
	}
	return err
}

func alarmTable(alarms []api.Alarm) *table {
	l := &table{titles: []string{"SEVERITY", "SINCE", "MEMBER", "ALARM", "WHAT TO DO"}}
	for _, a := range alarms {
		l.add(string(a.Severity), clock(a.Since), a.Member, a.Text, a.Remedy)
	}
	return l
}

func newEvents(o Options) *cobra.Command {
	lines := 50
	c := command(o, &cobra.Command{
		Use:   "events",
		Short: "List cluster events and operator actions",
		Args:  cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		return show(t, "events", nil, func(l api.List[api.Event]) error {
			slices.SortStableFunc(l.Items, func(a, b api.Event) int { return a.At.Compare(b.At) })
			out := &table{titles: []string{"TIME", "SEVERITY", "MEMBER", "EVENT", "WHAT"}}
			for _, e := range last(l.Items, lines) {
				out.add(clock(e.At), string(e.Severity), e.Member, e.Kind, times(e.Text, e.Count)+remedy(e.Remedy))
			}
			t.print(out)
			t.missing(l.Missing)
			return nil
		})
	})
	c.Flags().IntVar(&lines, "limit", lines, "`number` of recent entries to list")
	return c.Command
}

func newRefusals(o Options) *cobra.Command {
	lines := 50
	c := command(o, &cobra.Command{
		Use:   "refusals",
		Short: "List rejected clients, with reason and remedy",
		Args:  cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		return show(t, "refusals", nil, func(l api.List[api.Refusal]) error {
			slices.SortStableFunc(l.Items, func(a, b api.Refusal) int { return a.At.Compare(b.At) })
			out := &table{titles: []string{"TIME", "MEMBER", "SERVICE", "CLIENT", ">STATUS", "DECIDED BY", "HOST", "USER", "WHY"}}
			for _, r := range last(l.Items, lines) {
				status := "-"
				if r.Status != 0 {
					status = fmt.Sprint(r.Status)
				}
				out.add(clock(r.At), r.Member, or(r.Service), r.Client, status, or(r.Config), or(r.Host()), or(r.User),
					times(r.Reason+from(r.Origin), r.Count)+remedy(r.Remedy))
			}
			t.print(out)
			t.missing(l.Missing)
			return nil
		})
	})
	c.Flags().IntVar(&lines, "limit", lines, "`number` of recent entries to list")
	return c.Command
}

// from tells which page a client runs in.
func from(origin string) string {
	if origin == "" {
		return ""
	}
	return " (page of " + origin + ")"
}

// last gives the end of a list.
func last[T any](list []T, n int) []T { return list[max(len(list)-max(n, 0), 0):] }

// times tells how often something was, when more than once.
func times(text string, count int) string {
	if count > 1 {
		return fmt.Sprintf("%s (%d times)", text, count)
	}
	return text
}

func remedy(text string) string { return prefixed("; ", text) }
