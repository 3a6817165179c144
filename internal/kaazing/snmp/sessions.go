package snmp

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// maxShown is how many sessions the table has: those that opened last. The page cannot cope
// with many more. A SET closes any session.
const maxShown = 1000

// A row is a session that is shown.
type row struct {
	api.Session
	service int     // index
	in, out float64 // bytes a second
}

// sessions is what was seen of this member's sessions.
type sessions struct {
	at    time.Time
	rows  []row          // in the order of the table
	known map[uint32]int // services of all sessions, while somebody has subscribed; negative: gone
}

// look gives the sessions to show, at most a second old.
func (a *agent) look() []row {
	if a.now.Sub(a.sessions.at) >= fresh {
		_ = a.follow(nil) // some are better than none
	}
	return a.sessions.rows
}

// follow reads all sessions once. each is told of every one, in no order. On an error it has
// not seen them all.
func (a *agent) follow(each func(*row)) error {
	if a.o.Sessions == nil {
		return nil
	}
	indexes := make(map[string]int)
	for i, s := range a.o.Services.Services() {
		if managed(&s) {
			indexes[s.Name] = i + 1
		}
	}
	var rows []row
	latest := func(a, b row) int { return cmp.Or(b.Opened.Compare(a.Opened), cmp.Compare(b.ID, a.ID)) }
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := a.o.Sessions.Each(ctx, admin.AllClients, func(batch []api.Session) bool {
		for _, s := range batch {
			r := row{Session: s, service: indexes[s.Service]}
			if r.service == 0 {
				continue
			}
			if each != nil {
				each(&r)
			}
			if rows = append(rows, r); len(rows) == 2*maxShown {
				slices.SortFunc(rows, latest)
				rows = rows[:maxShown]
			}
		}
		return true
	})
	slices.SortFunc(rows, latest)
	rows = rows[:min(len(rows), maxShown)]
	a.rate(rows)
	slices.SortFunc(rows, func(a, b row) int { return cmp.Or(cmp.Compare(a.service, b.service), cmp.Compare(a.ID, b.ID)) })
	a.sessions.at, a.sessions.rows = a.now, rows
	return err
}

// rate fills in how much was transferred a second since the last look, or since a session
// opened.
func (a *agent) rate(rows []row) {
	before := make(map[uint32]*row, len(a.sessions.rows))
	for i := range a.sessions.rows {
		before[a.sessions.rows[i].ID] = &a.sessions.rows[i]
	}
	for i := range rows {
		r, since, old := &rows[i], rows[i].Opened, &row{}
		if b := before[r.ID]; b != nil {
			since, old = a.sessions.at, b
		}
		switch t := a.now.Sub(since).Seconds(); {
		case t < 0.1: // too short to tell
			r.in, r.out = old.in, old.out
		default:
			r.in, r.out = (float64(r.BytesIn)-float64(old.BytesIn))/t, (float64(r.BytesOut)-float64(old.BytesOut))/t
		}
	}
}

// sessionTable is E.4.
func (a *agent) sessionTable() (l objects) {
	for _, r := range a.look() {
		l.row([]int{4, 1}, []int{1, r.service, int(r.ID)}, 1,
			int(r.ID), uint64(r.ID), r.BytesIn, scaled(r.in), r.BytesOut, scaled(r.out), 1, 0,
			millis(r.Opened), r.client(), r.principals(), r.carrier(), "ACCEPT", r.summary())
	}
	l.add(`["readBytes","readBytesThroughput","writtenBytes","writtenBytesThroughput"]`, 4, 2, 0)
	return l
}

func (r *row) client() string { return "/" + r.Client.Addr().String() }

func (r *row) principals() any {
	if r.User == "" {
		return nil
	}
	return asJSON(map[string]string{r.User: "user"})
}

// carrier is KAAZING Gateway's name for what carries a session.
func (r *row) carrier() string {
	if r.Transport == "ws" {
		return "wsn"
	}
	return r.Transport
}

func (r *row) summary() string {
	return asJSON([]any{r.BytesIn, decimals(r.in), r.BytesOut, decimals(r.out)})
}
