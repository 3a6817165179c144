package cli

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newKick(o Options) *cobra.Command {
	var yes bool
	var most int
	var member string
	c := command(o, &cobra.Command{
		Use:   "kick ID | FILTER...",
		Short: "Close sessions by ID or filter",
		Long: `Close the session with an ID from 'kzfast sessions', or all sessions that match the
filters. Clients may reconnect. The exit status is 1 if nothing matches.

` + aboutFilters,
		Args: cobra.MinimumNArgs(1),
	}, func(t *talk, filters []string) error {
		if _, err := strconv.ParseUint(filters[0], 10, 32); err == nil && len(filters) == 1 {
			filters = []string{"id=" + filters[0]}
		}
		if most < 0 {
			return fail(Usage, "--max %d: want 0 or more", most)
		}
		if member != "" {
			filters = append(filters, "member="+member)
		}
		filters, err := t.filters(filters)
		if err != nil {
			return err
		}
		return t.kick(filters, most, yes)
	})
	f := c.Flags()
	f.BoolVarP(&yes, "yes", "y", false, "skip the confirmation")
	f.IntVar(&most, "max", 0, "maximum `number` of sessions to close; 0 closes all")
	c.memberFlag(&member, "only sessions of this `member`")
	c.offer(filterStarts)
	return c.Command
}

func (t *talk) kick(filters []string, most int, yes bool) error {
	page, err := t.sessions(url.Values{"filter": filters}, 5)
	if err != nil {
		return err
	}
	t.missing(page.Missing)
	n := page.Matched
	if most > 0 {
		n = min(n, most)
	}
	switch {
	case n == 0:
		return fail(No, "no session matches")
	case page.Matched > 1 && len(filters) == 1 && strings.HasPrefix(filters[0], "id="):
		return fail(Usage, "%d members have a session with this id; choose one with --member", page.Matched)
	case !yes:
		l := sessionTable(page.Items)
		l.nameMembers(t.called)
		l.write(t.cmd.ErrOrStderr(), t.colour)
		if err := t.confirm(fmt.Sprintf("close %d of %s", n, count(page.Total, "session"))); err != nil {
			return err
		}
	}
	return t.do(http.MethodPost, "sessions/close", nil, map[string]any{"filter": filters, "max": n})
}

// do asks for a change and prints what was done.
func (t *talk) do(method, path string, query url.Values, body any) error {
	var done api.Done
	if err := t.send(method, path, query, body, &done); err != nil {
		return err
	}
	return t.printDone(done)
}

func (t *talk) printDone(done api.Done) error {
	if t.json {
		return t.printJSON(done)
	}
	t.println(clean(done.Text))
	return nil
}
