package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
	"github.com/kzfast/kzfast/wsproto"
)

// sessions has the endpoints for conversations.
type sessions struct{ *others }

// page is one page of the cluster's sessions. Each member sends its first rows, and
// the first of those are the page.
func (s sessions) page(r *http.Request) (any, error) {
	if own, ok := s.o.Sessions.(Scanner); ok && r.URL.Query().Get("sort") == selection.Unsorted {
		return s.scan(r, own)
	}
	chosen, err := selection.New(r.URL.Query(), time.Now())
	if err != nil {
		return nil, err
	}
	self, others, err := s.scope(r, "all")
	if err != nil {
		return nil, err
	}
	var own sync.WaitGroup
	if self {
		own.Go(func() {
			err = s.o.Panics.Run("sessions", func() error {
				return s.choose(r.Context(), chosen)
			})
		})
	}
	replies := ask[api.SessionPage](r.Context(), s.others, others, asked(r, nil))
	own.Wait()
	if err != nil {
		return nil, err
	}
	missing := s.absent(r)
	for _, a := range replies {
		missing = a.missing(missing)
		chosen.Merge(&a.value)
	}
	answer := chosen.Page()
	answer.Missing = missing
	return answer, nil
}

// choose makes a selection of this member's sessions. If it does not go by clients, their
// addresses are found out for the chosen ones only.
func (s sessions) choose(ctx context.Context, chosen *selection.Selection) error {
	byClient := chosen.ByClient()
	err := s.o.Sessions.Each(ctx, clientsIf(byClient), func(batch []api.Session) bool { chosen.Add(batch); return true })
	rows := chosen.Chosen()
	if err != nil || byClient || len(rows) == 0 {
		return err
	}
	found := 0
	return s.o.Sessions.Each(ctx, func(id uint32) bool { return rows[id] != nil }, func(batch []api.Session) bool {
		for i := range batch {
			if row := rows[batch[i].ID]; row != nil {
				row.Client = batch[i].Client
				found++
			}
		}
		return found < len(rows)
	})
}

// clientsIf is [AllClients] if their addresses are wanted, else nil.
func clientsIf(wanted bool) func(uint32) bool {
	if wanted {
		return AllClients
	}
	return nil
}

// A closing names the sessions to close: those that all filters match, and only those of
// ids if there are any.
type closing struct {
	Filter []string            `json:"filter,omitempty"`
	IDs    map[string][]uint32 `json:"ids,omitempty"`  // by member
	Max    int                 `json:"max,omitempty"`  // 0: no limit
	Code   wsproto.Code        `json:"code,omitempty"` // 0: 1000
	DryRun bool                `json:"dryRun,omitempty"`
}

func (s sessions) closeMany(r *http.Request) (any, error) {
	var c closing
	if err := api.ReadBody(r, &c); err != nil {
		return nil, err
	}
	if len(c.Filter) == 0 && len(c.IDs) == 0 && c.Max < 1 && !c.DryRun && !isPreview(r) {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: "this would close every session", Detail: "give a filter, IDs, or a limit in max"}
	}
	if c.Code != 0 && !c.Code.Sendable() {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: fmt.Sprintf("%d cannot be sent as a close code", c.Code), Detail: "use 1000, 1001, 1012, or a code from 3000 to 4999"}
	}
	return s.closeAll(r, c)
}

func (s sessions) closeUser(r *http.Request) (any, error) {
	return s.closeAll(r, closing{Filter: []string{"user=" + r.PathValue("name")}})
}

// closeOne closes the session with an ID, if it also matches the filters in the query.
func (s sessions) closeOne(r *http.Request) (any, error) {
	id, err := strconv.ParseUint(r.PathValue("id"), 10, 32)
	if err != nil {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: "a session ID must be a number"}
	}
	self, others, err := s.find(r, r.PathValue("member"))
	if err != nil {
		return nil, err
	}
	filters := r.URL.Query()["filter"]
	if err := selection.CheckForClosing(filters); err != nil {
		return nil, err
	}
	find := func() ([]uint32, error) {
		return s.idsOf(r.Context(), &closing{IDs: map[string][]uint32{s.ownID(): {uint32(id)}}, Filter: filters, Max: 1})
	}
	errGone := &api.Problem{Status: http.StatusNotFound, Title: "the session no longer exists"}
	return s.changeOn(r, self, others, nil, action{
		name: fmt.Sprintf("close session %d", id),
		preview: func() (api.Done, error) {
			ids, err := find()
			if err == nil && len(ids) == 0 {
				err = errGone
			}
			done := closed(len(ids), true)
			done.Details = []string{mayReconnect}
			return done, err
		},
		do: func() (api.Done, error) {
			if len(filters) > 0 {
				if ids, err := find(); len(ids) == 0 {
					return api.Done{}, cmp.Or[error](err, errGone)
				}
			}
			n, err := s.o.Sessions.Close(r.Context(), []uint32{uint32(id)}, uint16(wsproto.CodeNormal))
			if err == nil && n == 0 {
				err = errGone
			}
			return closed(n, false), err
		},
	})
}

const mayReconnect = "closing a session does not keep its client from reconnecting"

// closeAll closes the sessions that c names on all members. The query parameter minAge spares those that have opened
// while the operator was reading the preview.
func (s sessions) closeAll(r *http.Request, c closing) (any, error) {
	if err := selection.CheckForClosing(c.Filter); err != nil {
		return nil, err
	}
	minAge, err := duration("minAge", r.URL.Query().Get("minAge"))
	if err != nil {
		return nil, err
	}
	self, others, err := s.scope(r, "all")
	if err != nil {
		return nil, err
	}
	c.DryRun = c.DryRun || isPreview(r) // every release knows dryRun
	var (
		openedBy time.Time
		matched  int
	)
	if minAge > 0 {
		openedBy = time.Now().Add(-minAge)
		for _, a := range s.closeInTurn(r, self, others, closing{Filter: c.Filter, IDs: c.IDs, DryRun: true}, time.Time{}) {
			matched += a.value.Count
		}
	}
	done, err := s.sum(s.closeInTurn(r, self, others, c, openedBy))
	all, ok := done.(api.Done)
	if !ok {
		return nil, err
	}
	all.Text = closed(all.Count, c.DryRun).Text
	if isPreview(r) && all.Count > 0 {
		all.Details = []string{mayReconnect}
		if len(c.Filter) == 0 && len(c.IDs) == 0 && c.Max < 1 {
			all.Warnings = append(all.Warnings, "there is no filter, so this closes every session")
		}
	}
	if matched > all.Count {
		all.Warnings = append(all.Warnings, "still matching, and left open: "+count(matched-all.Count))
	}
	return warnOfSkipped(all, slices.DeleteFunc(s.skipped(r, "all"), c.excludes), api.RepeatLater), nil
}

// excludes reports whether c cannot name any session of m.
func (c closing) excludes(m api.Member) bool {
	return len(c.IDs) > 0 && len(c.IDs[m.ID]) == 0 || slices.ContainsFunc(c.Filter, func(f string) bool {
		id, ok := strings.CutPrefix(f, "member=")
		return ok && id != m.ID
	})
}

// olderThan returns c for the sessions that had opened by t, unless t is zero. It compares ages, because the clocks of
// members may differ.
func (c closing) olderThan(t time.Time) closing {
	if !t.IsZero() {
		c.Filter = append(slices.Clip(c.Filter), "age>="+time.Since(t).Round(time.Millisecond).String())
	}
	return c
}

// closeInTurn asks one member after the other, so that no more than c.Max sessions are closed.
func (s sessions) closeInTurn(r *http.Request, self bool, others []api.Member, c closing, openedBy time.Time) (replies []reply[api.Done]) {
	limited := c.Max > 0
	if self {
		done, err := s.closeOwn(r, new(c.olderThan(openedBy)))
		replies = append(replies, reply[api.Done]{s.o.Members.Self().ID, done, err})
		c.Max -= done.Count
	}
	for _, m := range others {
		if limited && c.Max <= 0 {
			break
		}
		q := question{http.MethodPost, pathOf("sessions", "close"), nil, c.olderThan(openedBy)}
		a := ask[api.Done](r.Context(), s.others, []api.Member{m}, q)[0]
		replies = append(replies, a)
		c.Max -= a.value.Count
	}
	return replies
}

// closeOwn closes sessions of this member.
func (s sessions) closeOwn(r *http.Request, c *closing) (api.Done, error) {
	ids, err := s.idsOf(r.Context(), c)
	if err != nil || c.DryRun || len(ids) == 0 {
		return closed(len(ids), c.DryRun), err
	}
	what := "close " + count(len(ids))
	if len(c.Filter) > 0 {
		what += " with " + strings.Join(c.Filter, ", ")
	}
	return s.change(r, what, func() (api.Done, error) {
		n, err := s.o.Sessions.Close(r.Context(), ids, uint16(cmp.Or(c.Code, wsproto.CodeNormal)))
		return closed(n, false), err
	})
}

func (s sessions) idsOf(ctx context.Context, c *closing) (ids []uint32, err error) {
	filters, err := selection.Parse(c.Filter, time.Now())
	if err != nil {
		return nil, err
	}
	named := make(map[uint32]bool)
	for _, id := range c.IDs[s.o.Members.Self().ID] {
		named[id] = true
	}
	err = s.o.Sessions.Each(ctx, clientsIf(filters.ByClient()), func(batch []api.Session) bool {
		for i := range batch {
			b := &batch[i]
			if b.Fenced || len(c.IDs) > 0 && !named[b.ID] || !filters.Match(b) {
				continue
			}
			if ids = append(ids, b.ID); c.Max > 0 && len(ids) == c.Max {
				return false
			}
		}
		return true
	})
	return ids, err
}

func closed(n int, dryRun bool) api.Done {
	if dryRun {
		return api.Done{Text: count(n) + " would be closed", Count: n}
	}
	return api.Done{Text: count(n) + " closed", Count: n}
}

func count(n int) string {
	if n == 1 {
		return "1 session"
	}
	return fmt.Sprintf("%d sessions", n)
}
