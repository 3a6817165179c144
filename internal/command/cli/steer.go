package cli

import (
	"net/http"
	"net/url"

	"github.com/spf13/cobra"
)

// serviceCommands start, stop and restart services.
func serviceCommands(o Options) (list []*cobra.Command) {
	for _, c := range [][2]string{
		{"start", "Start a stopped service"},
		{"stop", "Close the sessions of a service and reject new clients"},
		{"restart", "Stop a service and start it again"},
	} {
		member := ""
		a := command(o, &cobra.Command{Use: c[0] + " NAME", Short: c[1], Args: cobra.ExactArgs(1)}, func(t *talk, args []string) error {
			noteMember(t, member)
			q := url.Values{}
			if member == "all" {
				q.Set("member", member)
			} else if err := t.of(member, q); err != nil {
				return err
			}
			return t.do(http.MethodPost, "services/"+url.PathEscape(args[0])+"/"+c[0], q, nil)
		})
		a.memberFlag(&member, "apply to this `member`, or all (default: the local one)")
		a.offer(serviceNames)
		list = append(list, a.Command)
	}
	return list
}

// targetCommands take single targets out of a balancer, and back in.
func targetCommands(o Options) (list []*cobra.Command) {
	for _, c := range [][2]string{
		{"disable", "Stop sending new clients to a balancer target"},
		{"enable", "Enable a balancer target that is disabled, or avoided as ill"},
	} {
		a := command(o, &cobra.Command{Use: c[0] + " URI TARGET", Short: c[1], Args: cobra.ExactArgs(2)}, func(t *talk, args []string) error {
			return t.do(http.MethodPost, "balancer/targets/"+c[0], nil, map[string]string{"balancer": args[0], "target": args[1]})
		})
		a.offer(balancerURIs)
		list = append(list, a.Command)
	}
	return list
}

func newForget(o Options) *cobra.Command {
	c := command(o, &cobra.Command{
		Use:   "forget MEMBER",
		Short: "Remove a failed member from the member list",
		Args:  cobra.ExactArgs(1),
	}, func(t *talk, args []string) error {
		m, err := t.member(args[0])
		if err != nil {
			return err
		}
		return t.do(http.MethodPost, "members/"+url.PathEscape(m.ID)+"/forget", nil, nil)
	})
	c.offer(memberNames)
	return c.Command
}
