package traffic

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/selection"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// sliceTime is how long a loop walks sessions before it yields. That covers about 2,000 sessions, or 500 if each
// client's address takes a system call.
const (
	sliceTime = 400 * time.Microsecond
	sliceStep = 64 // sessions between two reads of the clock
)

// Each implements [admin.Sessions]. The slice passed to yield is reused for each call.
func (t *Traffic) Each(ctx context.Context, clients func(uint32) bool, yield func([]api.Session) bool) error {
	rows := make([]api.Session, 0, 2048)
	proceed := true
	flush := func() bool {
		proceed = len(rows) == 0 || yield(rows)
		rows = rows[:0]
		return proceed
	}
	_, err := t.walk(ctx, selection.Start, func(w *session.Worker, c session.Session) bool {
		if a, open := w.About(c); open {
			if clients != nil && clients(a.ID) {
				a.Client = c.RemoteAddr()
			}
			rows = t.appendRow(rows, &a)
		}
		return true
	}, flush)
	return err
}

func (t *Traffic) appendRow(rows []api.Session, a *session.About) []api.Session {
	c, _ := t.Service(a.Route)
	if c == nil {
		return rows // a nested handshake inside a WebSocket is still in progress
	}
	var absentSince time.Time
	if a.Absent > 0 {
		absentSince = time.Now().Add(-a.Absent)
	}
	return append(rows, api.Session{
		Member: t.Member, ID: a.ID, Service: c.Name, Type: c.Type, Transport: a.Carrier.String(), Client: a.Client, User: a.User, Opened: a.Opened, Active: a.Heard,
		BytesIn: a.In.Bytes, BytesOut: a.Out.Bytes, MessagesIn: a.In.Messages, MessagesOut: a.Out.Messages,
		Balanced: a.Balanced, Closing: a.Closing, Fenced: a.Fenced, AbsentSince: absentSince,
	})
}

// Close implements [admin.Sessions].
func (t *Traffic) Close(ctx context.Context, ids []uint32, code uint16) (int, error) {
	selected := make(map[uint32]bool, len(ids))
	for _, id := range ids {
		selected[id] = true
	}
	var closed atomic.Int64 // atomic, since a slow loop may still be closing sessions when ctx ends
	_, err := t.walk(ctx, selection.Start, func(w *session.Worker, c session.Session) bool {
		if a, open := w.About(c); open && !a.Fenced && selected[a.ID] {
			w.Kill(c, wsproto.Code(code))
			closed.Add(1)
		}
		return true
	}, func() bool { return closed.Load() < int64(len(selected)) })
	return int(closed.Load()), err
}

// Scan implements [admin.Scanner].
func (t *Traffic) Scan(ctx context.Context, from selection.Offset, visit func(*api.Session) bool) (next *selection.Offset, err error) {
	var row []api.Session
	more := true
	offer := func(a *session.About) bool {
		if row = t.appendRow(row[:0], a); len(row) > 0 {
			more = visit(&row[0])
		}
		return more
	}
	at, err := t.walk(ctx, from, func(w *session.Worker, c session.Session) bool {
		a, open := w.About(c)
		a.Client = c.RemoteAddr()
		return !open || offer(&a)
	}, func() bool { return more })
	if err != nil || !more {
		return &at, err
	}
	return nil, nil
}

// walk calls fn for every session from the offset at onward, on the session's loop and in time slices. If fn returns
// false, the current slice ends. After each slice, afterSlice runs on the caller's goroutine, and stops the walk by
// returning false. walk returns the offset that it has reached.
func (t *Traffic) walk(ctx context.Context, at selection.Offset, fn func(*session.Worker, session.Session) bool, afterSlice func() bool) (selection.Offset, error) {
	for ; at.Loop < len(t.Sessions); at.Loop, at.Left = at.Loop+1, selection.Start.Left {
		left, proceed, err := walkLoop(ctx, t.Sessions[at.Loop], at.Left, fn, afterSlice)
		if !proceed {
			return selection.Offset{Loop: at.Loop, Left: left}, err
		}
	}
	return at, nil
}

func walkLoop(ctx context.Context, w *session.Worker, from int, fn func(*session.Worker, session.Session) bool, afterSlice func() bool) (left int, proceed bool, err error) {
	var cursor *session.Cursor
	w.Loop.Post(func() { cursor = w.Cursor(); cursor.SkipTo(from) })
	defer w.Loop.Post(func() { cursor.Close() })
	for {
		var rest int
		err := session.On(ctx, w, func() {
			for n, began := 1, time.Now(); n%sliceStep != 0 || time.Since(began) < sliceTime; n++ {
				if c := cursor.Next(); c == nil || !fn(w, c) {
					break
				}
			}
			rest = cursor.Left()
		})
		if err != nil {
			return 0, false, err
		}
		if proceed = afterSlice(); !proceed || rest == 0 {
			return rest, proceed, nil
		}
	}
}
