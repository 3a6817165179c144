package cli

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// normalClosure is the default WebSocket close code of 'kzfast kick'. It is omitted from the API request, because
// members of earlier releases reject a request that has a code.
const normalClosure = 1000

// maxKickBatch keeps a request's session IDs within [api.MaxBodyBytes].
const maxKickBatch = 4000

type kickFlags struct {
	yes         bool
	limit, rate int
	code        uint16
}

func newKick(o Options) *cobra.Command {
	var k kickFlags
	var member string
	c := command(o, &cobra.Command{
		Use:   "kick ID | FILTER...",
		Short: "Close sessions by ID or filter",
		Long: `Close the session with an ID from 'kzfast sessions', or all sessions that match the
filters. Clients may reconnect. The exit status is 1 if nothing matches.

Many clients stay away after the default close code. To have them reconnect, a few at a time:

  kzfast kick --member gw1 --max 300 --code 1012 --rate 20 service=chat

` + aboutFilters,
		Args: cobra.MinimumNArgs(1),
	}, func(t *talk, filters []string) error {
		if _, err := strconv.ParseUint(filters[0], 10, 32); err == nil && len(filters) == 1 {
			filters = []string{"id=" + filters[0]}
		}
		switch {
		case member == "" && t.cmd.Flags().Changed("member"):
			return fail(Usage, "--member is empty; name a member, or omit the flag")
		case k.limit < 0:
			return fail(Usage, "--max %d: want 0 or more", k.limit)
		case k.rate < 0:
			return fail(Usage, "--rate %d: want 0 or more", k.rate)
		case !wsproto.Code(k.code).Sendable():
			return fail(Usage, "--code %d: want a close code that may be sent, such as 1000, 1001, 1012, or 3000 to 4999", k.code)
		}
		if member != "" {
			filters = append(filters, "member="+member)
		}
		filters, err := t.filters(filters)
		if err != nil {
			return err
		}
		if err := selection.CheckForClosing(filters); err != nil {
			return fail(Usage, "%v", err)
		}
		return t.kick(filters, k)
	})
	f := c.Flags()
	f.BoolVarP(&k.yes, "yes", "y", false, "skip the confirmation")
	f.IntVar(&k.limit, "max", 0, "maximum `number` of sessions to close; 0 closes all")
	f.Uint16Var(&k.code, "code", normalClosure, "close `code` for WebSockets; 1012 asks clients to reconnect")
	f.IntVar(&k.rate, "rate", 0, "`number` of sessions to close per second; 0 closes them at once")
	c.memberFlag(&member, "only sessions of this `member`")
	c.dryRunFlag()
	c.offer(filterStarts)
	return c.Command
}

func (t *talk) kick(filters []string, k kickFlags) error {
	began, needsConfirmation := time.Now(), !k.yes && !t.isDryRun()
	page, err := t.sessions(url.Values{"filter": filters}, 5)
	if err != nil {
		return err
	}
	t.missing(page.Missing)
	n := page.Matched
	if k.limit > 0 {
		n = min(n, k.limit)
	}
	switch {
	case n == 0:
		t.warnOfSkipped()
		return fail(No, "no session matches")
	case page.Matched > 1 && len(filters) == 1 && strings.HasPrefix(filters[0], "id="):
		return fail(Usage, "%d members have a session with this id; choose one with --member", page.Matched)
	case needsConfirmation:
		l := sessionTable(page.Items)
		l.nameMembers(t.called)
		l.write(t.cmd.ErrOrStderr(), t.colour)
		if err := t.confirm(fmt.Sprintf("close %d of %s", n, count(page.Total, "session"))); err != nil {
			return err
		}
	}
	var (
		done   api.Done
		minAge time.Duration // spares the sessions that have opened while the operator was deciding
	)
	if needsConfirmation {
		minAge = time.Since(began).Round(time.Millisecond)
	}
	if k.rate > 0 && !t.isDryRun() {
		done, err = t.closeGradually(filters, n, minAge, k)
	} else {
		done, err = t.closeSessions(map[string]any{"filter": filters, "max": n}, minAge, k.code)
	}
	if err != nil {
		return err
	}
	wasNamed := func(m api.Missing) bool { return slices.Contains(page.Missing, m) }
	t.missing(slices.DeleteFunc(slices.Clone(done.Missing), wasNamed))
	return t.printDone(done)
}

func (t *talk) closeSessions(request map[string]any, minAge time.Duration, code uint16) (api.Done, error) {
	if code != normalClosure {
		request["code"] = code
	}
	query := url.Values{}
	if minAge > 0 {
		query.Set("minAge", minAge.String())
	}
	return t.act("sessions/close", query, request)
}

// closeGradually closes n sessions at the rate k.rate. It selects them all first, so that a client that reconnects is
// not closed again.
func (t *talk) closeGradually(filters []string, n int, minAge time.Duration, k kickFlags) (all api.Done, err error) {
	selected := filters
	if minAge > 0 {
		selected = append(slices.Clip(filters), "age>="+minAge.String())
	}
	page, err := t.allSessions(url.Values{"filter": selected})
	if err != nil {
		return all, err
	}
	var pause time.Duration
	for batch := range slices.Chunk(page.Items[:min(n, len(page.Items))], min(k.rate, maxKickBatch)) {
		tasks.Pause(t.ctx, pause)
		pause = time.Second * time.Duration(len(batch)) / time.Duration(k.rate)
		ids := make(map[string][]uint32)
		for _, s := range batch {
			ids[s.Member] = append(ids[s.Member], s.ID)
		}
		done, err := t.closeSessions(map[string]any{"filter": filters, "ids": ids}, 0, k.code)
		if err != nil {
			t.note("stopped after %s", count(all.Count, "session"))
			return all, err
		}
		all.Count, all.Missing, all.Warnings = all.Count+done.Count, done.Missing, done.Warnings
	}
	t.warnOfSkipped() // The gateway does not, because the requests name only the sessions of members that have responded.
	all.Text = count(all.Count, "session") + " closed"
	return all, nil
}
