package cli

import (
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// dryRunFlag adds --dry-run to a command that makes its changes through [talk.act].
func (a *asking) dryRunFlag() {
	a.Flags().Bool("dry-run", false, "print what would happen, and change nothing")
}

func (t *talk) isDryRun() bool { return t.isSet("dry-run") }

// isSet reports whether the command has a boolean flag with this name, and it is true.
func (t *talk) isSet(flag string) bool {
	isSet, _ := t.cmd.Flags().GetBool(flag)
	return isSet
}

// act asks the gateway for a change, or with --dry-run for its preview.
func (t *talk) act(path string, query url.Values, body any) (done api.Done, err error) {
	if t.isDryRun() {
		path = "preview/" + path
	}
	err = t.send(http.MethodPost, path, query, body, &done)
	return done, err
}

// do asks for a change, and prints the result.
func (t *talk) do(path string, query url.Values, body any) error {
	done, err := t.act(path, query, body)
	if err != nil {
		return err
	}
	t.missing(done.Missing)
	return t.printDone(done)
}

// printDone prints what the gateway says about a change. Only the first sentence goes to standard output, which scripts
// read. A dry run fails if the change would be refused.
func (t *talk) printDone(done api.Done) error {
	if t.json {
		if err := t.printJSON(done); err != nil {
			return err
		}
	} else {
		t.printSentences(done)
	}
	if done.NeedsForce && !t.isSet("force") {
		return fail(No, "this would be refused without --force")
	}
	return nil
}

func (t *talk) printSentences(done api.Done) {
	if done.Text != "" {
		t.println(clean(done.Text))
	}
	for _, text := range done.Details {
		t.note("%s", clean(text))
	}
	for _, text := range done.Warnings {
		t.note("warning: %s", clean(text))
	}
	if t.isDryRun() {
		t.note("this was a dry run: nothing was done")
	}
}

// warnOfSkipped names the members that a command for all members leaves out, where the gateway's response does not.
func (t *talk) warnOfSkipped() {
	c, _ := get[api.Cluster](t.gateway, "cluster", nil) // A missing warning must not fail the command.
	if failed := api.FailedMembers(c.Members); len(failed) > 0 {
		t.note("warning: %s", clean(api.DescribeSkipped(failed, api.RepeatLater)))
	}
}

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
			return t.do("services/"+url.PathEscape(args[0])+"/"+c[0], q, nil)
		})
		a.memberFlag(&member, "apply to this `member`, or all (default: the local one)")
		a.dryRunFlag()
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
			return t.do("balancer/targets/"+c[0], nil, map[string]string{"balancer": args[0], "target": args[1]})
		})
		a.dryRunFlag()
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
		return t.do("members/"+url.PathEscape(m.ID)+"/forget", nil, nil)
	})
	c.dryRunFlag()
	c.offer(memberNames)
	return c.Command
}
