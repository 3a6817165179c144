package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
)

const aboutFilters = `A session must match every FILTER: field=value, !=, <, <=, >, >=, ~ (contains), !~,
^= (starts with), $= (ends with), field? (is set) or !field (is not set). Quote filters
that contain shell operators. Fields are member, id, service, type, transport, client,
user, opened, bytesIn, bytesOut, messagesIn, messagesOut, balanced, closing, and the
durations age, idle and absent (how long a resumable session has been without its client).
Numbers may end in k, M or G:

  service=echo 'age>10m' 'bytesIn>=1M' client=10.1.0.0/16 '!user'`

// pageRows is how many sessions are asked for at once; a gateway gives no more.
const pageRows = 1000

func newSessions(o Options) *cobra.Command {
	var order string
	var limit int
	var all, csv, closed bool
	c := command(o, &cobra.Command{
		Use:   "sessions [FILTER...]",
		Short: "List open sessions of all members",
		Long:  "List open sessions of all members, or with --closed the latest that have ended,\nwith who closed them and why.\n\n" + aboutFilters + "\n\n" + aboutClosedFilters,
	}, func(t *talk, filters []string) error {
		order = strings.Replace(order, "--", "-", 1) // as main rewrites it
		fields := selection.Fields()
		if closed {
			fields = selection.ClosedFields()
		}
		filters, err := t.filtersOf(fields, filters)
		if err != nil {
			return err
		}
		if err := checkField(strings.TrimPrefix(order, "-")); err != nil {
			return fmt.Errorf("--sort: %w", err)
		}
		if limit < 1 {
			return fail(Usage, "--limit %d: want 1 or more", limit)
		}
		if closed {
			if all {
				limit = math.MaxInt
			}
			return t.listClosed(filters, limit, csv)
		}
		q := url.Values{"filter": filters, "sort": {order}}
		var page api.SessionPage
		switch {
		case all:
			page, err = t.allSessions(q)
		case csv:
			return t.copyCSV(q, limit)
		default:
			page, err = t.sessions(q, limit)
		}
		if err != nil {
			return err
		}
		if csv {
			t.missing(page.Missing)
			return api.WriteCSV(t.out, page.Items)
		}
		if t.json {
			return t.printJSON(page)
		}
		t.print(sessionTable(page.Items))
		t.println("")
		t.println(counted(&page))
		t.missing(page.Missing)
		return nil
	})
	f := c.Flags()
	f.StringVar(&order, "sort", "-opened", "`field` to sort by; prefix - for descending order")
	f.IntVar(&limit, "limit", 50, "`number` of sessions to list")
	f.BoolVar(&all, "all", false, "list all matching sessions")
	f.BoolVar(&csv, "csv", false, "print CSV")
	f.BoolVar(&closed, "closed", false, "list the latest closed sessions instead, newest first")
	c.MarkFlagsMutuallyExclusive("closed", "sort")
	c.MarkFlagsMutuallyExclusive("limit", "all")
	c.MarkFlagsMutuallyExclusive("format", "csv")
	c.offer(filterStarts)
	c.offerFor("sort", func(*gateway) []string { return selection.Fields() })
	return c.Command
}

func counted(p *api.SessionPage) string {
	return fmt.Sprintf("%d of %d that match, %d open", len(p.Items), p.Matched, p.Total)
}

// sessions gives the first limit sessions, from as many pages as it takes.
func (g *gateway) sessions(q url.Values, limit int) (all api.SessionPage, err error) {
	for {
		q.Set("limit", strconv.Itoa(min(limit-len(all.Items), pageRows)))
		p, err := get[api.SessionPage](g, "sessions", q)
		if err != nil {
			return all, err
		}
		p.Items = append(all.Items, p.Items...)
		all = p
		if p.Next == "" || len(p.Items) >= limit {
			return all, nil
		}
		q.Set("cursor", p.Next)
	}
}

// allSessions returns every matching session. A sorted page costs each member a look at all its sessions, so it fetches
// unsorted pages and sorts them itself, unless a member does not provide these.
func (g *gateway) allSessions(q url.Values) (api.SessionPage, error) {
	all, ok := g.scanSessions(maps.Clone(q))
	if !ok {
		return g.sessions(q, math.MaxInt32)
	}
	var err error
	all.Items, err = selection.Sort(all.Items, q.Get("sort"))
	return all, err
}

func (g *gateway) scanSessions(q url.Values) (all api.SessionPage, ok bool) {
	type name struct {
		member string
		id     uint32
	}
	seen := make(map[name]bool)
	q.Set("sort", selection.Unsorted)
	q.Set("limit", strconv.Itoa(pageRows))
	for {
		p, err := get[api.SessionPage](g, "sessions", q)
		if err != nil || slices.ContainsFunc(p.Missing, api.Missing.WasAsked) {
			return all, false
		}
		all.Total, all.Missing = all.Total+p.Total, p.Missing
		for _, s := range p.Items {
			if n := (name{s.Member, s.ID}); seen[n] {
				all.Total--
			} else {
				seen[n], all.Items = true, append(all.Items, s)
			}
		}
		if all.Matched = len(all.Items); p.Next == "" {
			return all, true
		}
		q.Set("cursor", p.Next)
	}
}

// copyCSV prints pages of comma-separated values, under one head.
func (t *talk) copyCSV(q url.Values, limit int) error {
	var missing []api.Missing
	defer func() { t.missing(missing) }()
	for first := true; limit > 0; first = false {
		rows := min(limit, pageRows)
		limit -= rows
		q.Set("limit", strconv.Itoa(rows))
		ctx, cancel := context.WithTimeout(t.ctx, patience)
		defer cancel()
		r, err := t.open(ctx, http.MethodGet, apiPath+"sessions", q, nil, "text/csv")
		if err != nil {
			return err
		}
		text := bufio.NewReader(r.Body)
		if !first {
			_, err = text.ReadString('\n')
		}
		if err == nil {
			_, err = io.Copy(t.out, text)
		}
		r.Body.Close()
		if err != nil {
			return fail(Unreached, "%s: the response was cut off: %v", t.name, err)
		}
		for _, escaped := range r.Header.Values("Kz-Missing") {
			id, _ := url.PathUnescape(escaped) // The gateway has escaped it.
			if m := (api.Missing{Member: id, Reason: "it did not list its sessions"}); !slices.Contains(missing, m) {
				missing = append(missing, m)
			}
		}
		next, ok := cursor(r.Header.Get("Link"))
		if !ok {
			return nil
		}
		q.Set("cursor", next)
	}
	return nil
}

// cursor finds the next page in a Link header (RFC 8288): <?cursor=...>; rel="next".
func cursor(link string) (next string, ok bool) {
	target, _, ok := strings.Cut(strings.TrimPrefix(link, "<"), ">")
	u, err := url.Parse(target)
	if !ok || err != nil {
		return "", false
	}
	next = u.Query().Get("cursor")
	return next, next != ""
}

func sessionTable(sessions []api.Session) *table {
	l := &table{titles: []string{">ID", "MEMBER", "SERVICE", "VIA", "CLIENT", "USER", ">AGE", ">IN", ">OUT", ">MSGS IN", ">MSGS OUT"}}
	// Scripts read the other columns, so this one is the last, and is there only when it says something.
	showsAbsence := slices.ContainsFunc(sessions, func(s api.Session) bool { return !s.AbsentSince.IsZero() })
	if showsAbsence {
		l.titles = append(l.titles, ">ABSENT")
	}
	for _, s := range sessions {
		row := []string{
			fmt.Sprint(s.ID), s.Member, s.Service, s.Transport, s.From(), or(s.User), since(s.Opened),
			size(s.BytesIn), size(s.BytesOut), size(s.MessagesIn), size(s.MessagesOut),
		}
		if showsAbsence {
			row = append(row, since(s.AbsentSince))
		}
		l.add(row...)
	}
	return l
}

// filterStarts are how a filter may begin.
func filterStarts(g *gateway) (list []string) {
	for _, f := range selection.Fields() {
		list = append(list, f+"=")
	}
	for _, name := range serviceNames(g) {
		name, _, _ = strings.Cut(name, "\t")
		list = append(list, "service="+name)
	}
	return list
}
