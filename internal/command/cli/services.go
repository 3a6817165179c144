package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newServices(o Options) *cobra.Command {
	var backEnds bool
	c := command(o, &cobra.Command{
		Use:   "services [NAME...]",
		Short: "List services with their state and traffic",
		Long: `List the services of all members, with their traffic since the start. A service is up
while it accepts clients, impaired while a backend is unhealthy, and failing when no
backend is left to take them. Backends that only fail their health check still get clients
as a last resort, so their service is impaired.

ERRORS counts sessions that ended abnormally, such as without a close frame.
Responses with 502, 503 and 504 follow on standard error, counted by cause.

With --backends, list each backend, and below a name each of its addresses. SERVED, the mean
LATENCY and ERRORS cover the last minute. The backends of a pool are listed once, as those
of pool://NAME.

If no gateway is running, print the configuration options, like 'kzfast types'.`,
	}, func(t *talk, names []string) error {
		return show(t, "services", nil, func(l api.List[api.Service]) error {
			names := withTheirPools(names, l.Items)
			if backEnds {
				return t.printBackends(l, names)
			}
			out := &table{titles: []string{"SERVICE", "TYPE", "STATE", ">SESSIONS", ">OPENED", ">IN", ">OUT", ">REFUSED", ">ERRORS", "MEMBER", "ACCEPTS"}}
			for _, s := range l.Items {
				if !chosen(s.Name, names) || s.IsPool() {
					continue
				}
				out.add(s.Name, s.Type, s.Condition(), fmt.Sprint(s.Sessions.Total()), size(s.Opened.Total()), size(s.BytesIn), size(s.BytesOut),
					size(s.Refused), size(s.Errors), s.Member, strings.Join(s.Accepts, " "))
			}
			t.print(out)
			for _, s := range l.Items {
				if chosen(s.Name, names) && s.Reason != "" {
					state := s.Reason // such as "stopped by an operator"
					if !strings.HasPrefix(state, s.State+" ") {
						state = s.State + ": " + s.Reason
					}
					t.println(clean(fmt.Sprintf("%s on %s is %s", s.Name, t.called(s.Member), state)))
				}
				for _, trouble := range s.Troubles {
					if chosen(s.Name, names) {
						t.println(clean(fmt.Sprintf("%s on %s is %s: %s", s.Name, t.called(s.Member), s.Condition(), trouble)))
					}
				}
			}
			for _, s := range l.Items {
				if chosen(s.Name, names) {
					t.printDrained(&s)
				}
			}
			t.noteLeavingMembers()
			t.printFailures(l.Items, names)
			if slices.ContainsFunc(l.Items, func(s api.Service) bool { return chosen(s.Name, names) && balances(&s) }) {
				t.note("'kzfast services --backends' shows the latency and errors of each backend")
			}
			t.missing(l.Missing)
			if len(names) > 0 && !slices.ContainsFunc(l.Items, func(s api.Service) bool { return chosen(s.Name, names) }) {
				return fail(No, "no service has this name")
			}
			return nil
		})
	})
	c.Flags().BoolVar(&backEnds, "backends", false, "list each backend and address with its state, latency and errors")
	c.offer(serviceNames)
	c.AddCommand(serviceCommands(o)...)
	ask := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		err := ask(cmd, args)
		if errors.Is(err, errNoGateway) && len(args) == 0 && cmd.Flags().NFlag() == 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "kzfast: no gateway is running here. These are the configuration options, as listed by 'kzfast types'.")
			_, err = io.WriteString(cmd.OutOrStdout(), o.Types())
		}
		return err
	}
	return c.Command
}

// noteLeavingMembers names the members whose services are listed as up, which scripts rely on, although they drain.
func (t *talk) noteLeavingMembers() {
	c, _ := get[api.Cluster](t.gateway, "cluster", nil) // A missing note must not fail the command.
	for _, m := range c.Members {
		if m.State == api.Draining || m.State == api.Stopping {
			t.note("%s is %s, so its services get no new clients", clean(m.Title()), m.State)
		}
	}
}

// printFailures prints the failed requests of the chosen services. It writes to standard error, because scripts parse
// the table of services on standard output.
func (t *talk) printFailures(services []api.Service, names []string) {
	out := &table{titles: []string{"SERVICE", "STATUS", ">COUNT", "MEMBER", "CAUSE"}}
	for _, s := range services {
		for _, f := range s.Failures {
			if chosen(s.Name, names) {
				out.add(s.Name, fmt.Sprint(f.Status), fmt.Sprint(f.Count), s.Member, f.Text)
			}
		}
	}
	if len(out.rows) > 0 {
		_, _ = fmt.Fprintln(t.cmd.ErrOrStderr(), "\nFailed requests since the start:")
		out.nameMembers(t.called)
		out.write(t.cmd.ErrOrStderr(), false)
	}
}

// balances reports whether s has several backends or addresses.
func balances(s *api.Service) bool {
	return len(s.BackEnds) > 1 || len(s.BackEnds) == 1 && len(s.BackEnds[0].Addresses) > 1
}

// withTheirPools returns the names of services, followed by those of the pools that they use.
func withTheirPools(names []string, services []api.Service) []string {
	pools := make(map[string]bool)
	for _, s := range services {
		pools[s.Pool] = pools[s.Pool] || slices.Contains(names, s.Name)
	}
	for _, s := range services {
		if s.IsPool() && pools[s.Pool] {
			names = append(slices.Clip(names), s.Name)
		}
	}
	return names
}

// chosen reports whether names is empty or contains name.
func chosen(name string, names []string) bool {
	return len(names) == 0 || slices.Contains(names, name)
}

func serviceNames(g *gateway) (names []string) {
	l, _ := get[api.List[api.Service]](g, "services", nil)
	for _, s := range l.Items {
		names = append(names, s.Name+"\t"+s.Type)
	}
	return names
}
