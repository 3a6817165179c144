// Package selection chooses sessions as the API is asked for them: by filters, in an order, a page at a time.
package selection

import (
	"cmp"
	"container/heap"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// MaxRows is how many sessions one answer may have.
const MaxRows = 1000

// A Selection keeps the first rows of an order, behind a cursor, while it is given all
// sessions. It holds no more than limit of them.
type Selection struct {
	Filters
	sort  string // as the client wrote it: "-bytesIn"
	by    *field
	down  bool // the largest key first
	limit int
	after *place

	rows                   []*row // a heap with the last one on top
	total, matched, behind int    // behind the cursor
}

// A place is where a session stands in the order. Sessions with equal values stand by
// member and id.
type place struct {
	key    key
	member string
	id     uint32
}

type row struct {
	place
	session api.Session
}

// New reads the parameters filter, sort, limit and cursor.
func New(v url.Values, now time.Time) (*Selection, error) {
	filters, err := Parse(v["filter"], now)
	if err != nil {
		return nil, err
	}
	s := &Selection{Filters: filters, sort: cmp.Or(v.Get("sort"), "-opened")}
	name, down := strings.CutPrefix(s.sort, "-")
	if s.by, err = fields.named(name); err != nil {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: fmt.Sprintf("sort %.100q", s.sort), Detail: err.Error()}
	}
	s.down = down != s.by.backwards()
	if s.limit, err = parseLimit(v); err != nil {
		return nil, err
	}
	if text := v.Get("cursor"); text != "" {
		if s.after, err = parseCursor(text, s.sort); err != nil {
			return nil, badCursor(err)
		}
	}
	return s, nil
}

func parseLimit(v url.Values) (int, error) {
	limit, err := strconv.Atoi(cmp.Or(v.Get("limit"), "100"))
	if err != nil || limit < 1 || limit > MaxRows {
		return 0, &api.Problem{Status: http.StatusBadRequest, Title: fmt.Sprintf("limit must be a number from 1 to %d", MaxRows)}
	}
	return limit, nil
}

func badCursor(err error) error {
	return &api.Problem{Status: http.StatusBadRequest, Title: "cursor", Detail: "use the value of next from the previous page, with the same sort, or omit it: " + err.Error()}
}

// Sort returns the sessions in the order of pages with that parameter sort.
func Sort(sessions []api.Session, sort string) ([]api.Session, error) {
	s, err := New(url.Values{"sort": {sort}}, time.Time{})
	if err != nil {
		return nil, err
	}
	s.limit = len(sessions)
	s.Add(sessions)
	return s.Page().Items, nil
}

func (s *Selection) compare(a, b *place) int {
	switch c := a.key.compare(&b.key); {
	case c != 0 && s.down:
		return -c
	case c != 0:
		return c
	}
	return cmp.Or(strings.Compare(a.member, b.member), cmp.Compare(a.id, b.id))
}

// Add considers a batch of sessions, which it does not keep.
func (s *Selection) Add(batch []api.Session) {
	for i := range batch {
		s.total++
		if s.Match(&batch[i]) {
			s.matched++
			s.keep(&batch[i])
		}
	}
}

func (s *Selection) keep(session *api.Session) {
	at := place{s.by.key(session), session.Member, session.ID}
	if s.after != nil && s.compare(&at, s.after) <= 0 {
		return
	}
	s.behind++
	if len(s.rows) < s.limit {
		heap.Push(lastFirst{s}, &row{at, *session})
	} else if last := s.rows[0]; s.compare(&at, &last.place) < 0 {
		*last = row{at, *session}
		heap.Fix(lastFirst{s}, 0)
	}
}

// ByClient tells whether the selection needs the addresses of clients.
func (s *Selection) ByClient() bool { return s.by.address != nil || s.Filters.ByClient() }

// Chosen are the sessions that were selected, by id. Those of one member have different ones.
func (s *Selection) Chosen() map[uint32]*api.Session {
	rows := make(map[uint32]*api.Session, len(s.rows))
	for _, r := range s.rows {
		rows[r.id] = &r.session
	}
	return rows
}

// Page gives what was selected, in order.
func (s *Selection) Page() api.SessionPage {
	slices.SortFunc(s.rows, func(a, b *row) int { return s.compare(&a.place, &b.place) })
	p := api.SessionPage{Total: s.total, Matched: s.matched}
	p.Items = make([]api.Session, len(s.rows))
	for i, r := range s.rows {
		p.Items[i] = r.session
	}
	if s.behind > len(s.rows) && len(s.rows) > 0 {
		p.Next = s.rows[len(s.rows)-1].cursor(s.sort)
	}
	return p
}

// Merge considers the page of another member.
func (s *Selection) Merge(p *api.SessionPage) {
	s.total += p.Total
	s.matched += p.Matched
	for i := range p.Items {
		s.keep(&p.Items[i])
	}
	if p.Next != "" {
		s.behind++ // at least
	}
}

// lastFirst is the heap of a selection's rows.
type lastFirst struct{ *Selection }

func (s lastFirst) Len() int           { return len(s.rows) }
func (s lastFirst) Less(i, j int) bool { return s.compare(&s.rows[i].place, &s.rows[j].place) > 0 }
func (s lastFirst) Swap(i, j int)      { s.rows[i], s.rows[j] = s.rows[j], s.rows[i] }
func (s lastFirst) Push(r any)         { s.rows = append(s.rows, r.(*row)) }
func (s lastFirst) Pop() any           { panic("nothing is taken from a selection") }

// A cursor is a [place] as clients carry it from page to page.
type cursor struct {
	Sort   string
	High   uint64 `json:",omitempty"`
	Low    uint64 `json:",omitempty"`
	Text   []byte `json:",omitempty"` // need not be UTF-8
	Member string
	ID     uint32
}

func (p *place) cursor(sort string) string {
	b, _ := json.Marshal(cursor{sort, p.key.high, p.key.low, []byte(p.key.text), p.member, p.id})
	return base64.RawURLEncoding.EncodeToString(b)
}

func parseCursor(text, sort string) (*place, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return nil, err
	}
	var c cursor
	if err := json.Unmarshal(b, &c); err != nil {
		return nil, err
	}
	if c.Sort != sort {
		return nil, fmt.Errorf("it belongs to a list sorted by %.100q", c.Sort)
	}
	return &place{key{c.High, c.Low, string(c.Text)}, c.Member, c.ID}, nil
}
