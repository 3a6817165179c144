package traffic

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/internal/gateway/nethttp"
	"github.com/kzfast/kzfast/internal/session"
)

// A loop looks at conversations for sliceTime in one go: about 2,000 of them, or 500 if the
// kernel is asked for each client.
const (
	sliceTime = 400 * time.Microsecond
	sliceStep = 64 // after which it looks at the clock
)

// Each implements [admin.Sessions]. The rows are the same memory each time.
func (t *Traffic) Each(ctx context.Context, clients func(uint32) bool, yield func([]api.Session) bool) error {
	rows := make([]api.Session, 0, 2048)
	goesOn := true
	flush := func() bool {
		goesOn = len(rows) == 0 || yield(rows)
		rows = rows[:0]
		return goesOn
	}
	err := t.walk(ctx, func(w *session.Worker, c session.Conversation) {
		if a, open := w.About(c); open {
			if clients != nil && clients(a.ID) {
				a.Client = c.RemoteAddr()
			}
			rows = t.appendRow(rows, &a)
		}
	}, flush)
	if err != nil || !goesOn {
		return err
	}
	t.Requests.Each(func(q *nethttp.Request) {
		a := q.About()
		rows = t.appendRow(rows, &a)
	})
	flush()
	return nil
}

func (t *Traffic) appendRow(rows []api.Session, a *session.About) []api.Session {
	c := t.ServiceOf[a.Route]
	if c == nil {
		return rows // its handshake inside a WebSocket has not ended
	}
	return append(rows, api.Session{
		Member: t.Member, ID: a.ID, Service: c.Name, Type: c.Type, Transport: a.Carrier.String(), Client: a.Client, User: a.User, Opened: a.Opened, Active: a.Heard,
		BytesIn: a.In.Bytes, BytesOut: a.Out.Bytes, MessagesIn: a.In.Messages, MessagesOut: a.Out.Messages,
		Balanced: a.Balanced, Closing: a.Closing,
	})
}

// Close implements [admin.Sessions].
func (t *Traffic) Close(ctx context.Context, ids []uint32) (int, error) {
	wanted := make(map[uint32]bool, len(ids))
	for _, id := range ids {
		wanted[id] = true
	}
	var closed atomic.Int64 // a loop that is late may still be at it when ctx ends
	err := t.walk(ctx, func(w *session.Worker, c session.Conversation) {
		if a, open := w.About(c); open && !a.Closing && wanted[a.ID] {
			w.Kill(c)
			closed.Add(1)
		}
	}, func() bool { return closed.Load() < int64(len(wanted)) })
	t.Requests.Each(func(q *nethttp.Request) {
		if wanted[q.ID] && !q.Killed {
			q.Kill()
			closed.Add(1)
		}
	})
	return int(closed.Load()), err
}

// walk calls fn for every conversation, on its loop and in slices. Between two slices
// then runs here, and may end the walk.
func (t *Traffic) walk(ctx context.Context, fn func(*session.Worker, session.Conversation), then func() bool) error {
	var list []session.Conversation
	for _, w := range t.Sessions {
		if err := session.On(ctx, w, func() { list = w.List(list[:0]) }); err != nil {
			return err
		}
		for rest := list; len(rest) > 0; {
			if err := session.On(ctx, w, func() {
				for began := time.Now(); len(rest) > 0 && time.Since(began) < sliceTime; {
					part := rest[:min(sliceStep, len(rest))]
					rest = rest[len(part):]
					for _, c := range part {
						fn(w, c)
					}
				}
			}); err != nil {
				return err
			}
			if !then() {
				return nil
			}
		}
	}
	return nil
}
