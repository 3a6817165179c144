package cli

import (
	"fmt"
	"net/url"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const aboutClosedFilters = `With --closed, there are also closed (the time), closedBy, cause, code, codeUnknown,
reason, detail and backend:

  --closed closedBy=backend code=4008 backend=10.0.0.7 'reason~quota'`

// listClosed prints the latest closed sessions that match the filters.
func (t *talk) listClosed(filters []string, limit int, csv bool) error {
	l, err := get[api.List[api.ClosedSession]](t.gateway, "sessions/closed", url.Values{"filter": filters})
	if err != nil {
		return err
	}
	l.Items = l.Items[:min(len(l.Items), limit)]
	switch {
	case csv:
		err = api.WriteCSV(t.out, l.Items)
	case t.json:
		return t.printJSON(l)
	default:
		t.print(closedTable(l.Items))
	}
	t.missing(l.Missing)
	return err
}

func closedTable(sessions []api.ClosedSession) *table {
	// Scripts read the other columns, so BACKEND is the last.
	l := &table{titles: []string{"CLOSED", ">ID", "MEMBER", "SERVICE", "VIA", "CLIENT", "USER", ">LASTED", "BY", ">CODE", "WHY", "BACKEND"}}
	for _, c := range sessions {
		client, code := "-", "-"
		if s := c.Session(); s.Client.IsValid() {
			client = s.From()
		}
		if c.Code != 0 {
			code = fmt.Sprint(c.Code)
		} else if c.CodeUnknown {
			code = "unknown"
		}
		l.add(clock(c.Closed), fmt.Sprint(c.ID), c.Member, c.Service, c.Transport, client, or(c.User), span(c.Closed.Sub(c.Opened)),
			c.ClosedBy, code, whyClosed(&c), or(c.Backend))
	}
	return l
}

// whyClosed returns the cause with its detail. If the detail is an error, the reason in the Close frame follows it.
func whyClosed(c *api.ClosedSession) string {
	why := c.Cause
	if why == "drain" { // The gateway records one cause for all the ways in which it sends clients away.
		why = "drain / stop / rebalancing"
	}
	why += prefixed(": ", c.Detail)
	if c.Reason != c.Detail {
		why += prefixed("; reason: ", c.Reason)
	}
	return why
}
