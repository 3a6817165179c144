package cli

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newBalancer(o Options) *cobra.Command {
	var client, cookie, kind, member string
	var secure bool
	c := command(o, &cobra.Command{
		Use:   "balancer [URI]",
		Short: "Show balancer targets, or explain where a client would be routed",
		Long: `List the balancer URIs and their targets. With a URI, show which target a client
would get and why the others are skipped. The exit status is 1 if there is no target.`,
		Args: cobra.MaximumNArgs(1),
	}, func(t *talk, args []string) error {
		if len(args) == 0 {
			return show(t, "balancer", nil, t.printBalancers)
		}
		q := url.Values{"balancer": {args[0]}, "secure": {strconv.FormatBool(secure)}}
		for name, value := range map[string]string{"client": client, "cookie": cookie, "kind": kind} {
			if value != "" {
				q.Set(name, value)
			}
		}
		noteMember(t, member)
		if err := t.of(member, q); err != nil {
			return err
		}
		choice, err := get[api.Choice](t.gateway, "balancer/explain", q)
		if err != nil {
			return err
		}
		if t.json {
			err = t.printJSON(choice)
		} else {
			t.printChoice(choice)
		}
		if err == nil && choice.Target == "" && choice.Action != "serve" {
			return errNo
		}
		return err
	})
	f := c.Flags()
	f.StringVar(&client, "client", "", "IP `address` of the client")
	f.StringVar(&cookie, "cookie", "", "Cookie `header` of a returning client")
	f.StringVar(&kind, "kind", "", "`protocol` of the client: ws, http or sse")
	f.BoolVar(&secure, "secure", false, "the client connects over TLS")
	c.memberFlag(&member, "show the decision of this `member`")
	c.offer(balancerURIs)
	c.AddCommand(targetCommands(o)...)
	return c.Command
}

func balancerURIs(g *gateway) (uris []string) {
	l, _ := get[api.List[api.BalancerURI]](g, "balancer", nil)
	for _, b := range l.Items {
		uris = append(uris, b.URI)
	}
	return uris
}

func (t *talk) printBalancers(l api.List[api.BalancerURI]) error {
	out := &table{titles: []string{"BALANCER", "TARGET", "STATE", ">SENT", ">SESSIONS", "MEMBER", "REASON"}}
	successes := newSuccessTable("TARGET")
	for _, b := range l.Items {
		if len(b.Targets) == 0 {
			out.add(b.URI, "-", "down", "", "", "", cmp.Or(b.Reason, "no member offers a target"))
		}
		for _, g := range b.Targets {
			out.add(b.URI, g.URI, g.State, size(g.Sent), fmt.Sprint(g.Sessions), g.Member, g.Reason)
			successes.addSuccess(g.URI, g.Success, g.Reason)
		}
	}
	t.print(out)
	successes.print(t)
	t.missing(l.Missing)
	return nil
}

func (t *talk) printChoice(c api.Choice) {
	switch {
	case c.Target == "" && c.Action != "serve":
		t.println("There is no target for this client.")
	case c.Action == "":
		t.println(clean(c.Target))
	default:
		t.println(clean(c.Action + " " + c.Target))
	}
	if c.Reason != "" {
		t.note("%s", clean(c.Reason))
	}
	printVerdicts(t, c.Reasons)
}

func printVerdicts(t *talk, list []api.Verdict) {
	if len(list) == 0 {
		return
	}
	t.println("")
	out := &table{titles: []string{"TARGET", ">CHANCE", "MEMBER", "WHY"}}
	for _, v := range list {
		out.add(v.Target, fmt.Sprintf("%.0f%%", 100*v.Chance), v.Member, v.Reason)
	}
	t.print(out)
}
