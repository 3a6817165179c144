package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newTunnels(o Options) *cobra.Command {
	c := command(o, &cobra.Command{
		Use:   "tunnels [NAME...]",
		Short: "List reverse tunnels and their state",
		Long: `List the names at the tunnel endpoints (meeting places) of all members, with the gateways
at the other end. A tunnel is up while it takes clients, draining while the inner gateway
takes no new ones, silent while it misses heartbeats, and refused if the name is not bound.

NAME is a name, a tunnel endpoint or a service. The exit status is 1 if a name has no tunnel.`,
	}, func(t *talk, names []string) error {
		l, err := get[api.List[api.Tunnel]](t.gateway, "tunnels", nil)
		if err != nil {
			return err
		}
		l.Items = slices.DeleteFunc(l.Items, func(v api.Tunnel) bool {
			return !slices.ContainsFunc(append([]string{v.Name, v.Place}, v.Services...), func(name string) bool { return chosen(name, names) })
		})
		if t.json {
			err = t.printJSON(l)
		} else {
			t.printTunnels(l.Items)
			t.missing(l.Missing)
		}
		switch {
		case err != nil:
			return err
		case len(names) > 0 && len(l.Items) == 0:
			return fail(No, "no tunnel has this name, endpoint or service")
		case slices.ContainsFunc(l.Items, func(v api.Tunnel) bool { return v.Lacks() }):
			return errNo
		}
		return nil
	})
	c.offer(tunnelNames)
	return c.Command
}

// printTunnels prints a table for each endpoint and side, followed by its problems.
func (t *talk) printTunnels(list []api.Tunnel) {
	if len(list) == 0 {
		t.println("None.")
	}
	slices.SortStableFunc(list, func(a, b api.Tunnel) int {
		return cmp.Or(cmp.Compare(b.End, a.End), cmp.Compare(a.Place, b.Place), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Member, b.Member))
	})
	for len(list) > 0 {
		n := 1
		for n < len(list) && list[n].Place == list[0].Place && list[n].End == list[0].End {
			n++
		}
		t.printEndpoint(list[:n])
		list = list[n:]
		if len(list) > 0 {
			t.println("")
		}
	}
}

func (t *talk) printEndpoint(list []api.Tunnel) {
	head, peer := "Inner gateways connect to ", "INNER"
	if list[0].End == api.Inner {
		head, peer = "Offered at ", "OUTER"
	}
	t.println(clean(head + list[0].Place))
	out := &table{titles: []string{"NAME", "MEMBER", "STATE", peer, "ADDRESS", "CERTIFICATE", "RELEASE", "KIND", ">TUNNELS", ">CLIENTS", ">SINCE"}}
	var notes []string
	for _, v := range list {
		about := v.Name + " on " + t.called(v.Member)
		if len(v.Peers) == 0 {
			out.add(v.Name, v.Member, string(v.State), "-", "-", "-", "-", "-", "0", fmt.Sprint(v.Clients), "-")
		}
		if v.Reason != "" {
			notes = append(notes, about+": "+v.Reason+prefixed("; ", v.Remedy))
		}
		for _, p := range v.Peers {
			clients := fmt.Sprint(p.Clients)
			if v.End == api.Inner && p.Kind == "single" {
				clients = "-"
			}
			out.add(v.Name, v.Member, string(p.State), or(short(p.Member)), or(p.Address), or(p.Certificate), or(p.Release), or(p.Kind), fmt.Sprint(p.Tunnels), clients, since(p.Since))
			if !strings.Contains(v.Reason, p.Reason) {
				notes = append(notes, fmt.Sprintf("%s, %s: %s", about, cmp.Or(short(p.Member), p.Address), p.Reason))
			}
		}
		if v.Waiting > 0 || v.TimedOut > 0 || v.TurnedAway > 0 {
			notes = append(notes, fmt.Sprintf("%s: %s waiting, %d timed out, %d rejected", about, count(v.Waiting, "client"), v.TimedOut, v.TurnedAway))
		}
	}
	t.print(out)
	for _, note := range notes {
		t.println(clean(note))
	}
}

// prefixed returns separator + text, or "" if text is empty.
func prefixed(separator, text string) string {
	if text == "" {
		return ""
	}
	return separator + text
}

func tunnelNames(g *gateway) (names []string) {
	l, _ := get[api.List[api.Tunnel]](g, "tunnels", nil)
	for _, v := range l.Items {
		if len(v.Services) > 0 { // a name that no service uses comes from a peer, and is untrusted
			names = append(names, v.Name)
		}
	}
	return names
}
