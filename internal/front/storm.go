package front

import "github.com/kzfast/kzfast/internal/session"

// maxKept is how many redirected clients of a loop keep their connection within one tick.
// The others are told that theirs ends: a connection that stays costs half as much again,
// and after the death of a member thousands are sent on at once.
const maxKept = 16

// A redirectRate counts the redirects of the current tick.
type redirectRate struct{ tick, count uint32 }

// storms counts one more redirect and reports whether its connection is to end.
func (w *Worker) storms() bool {
	r := &w.redirects
	if tick := w.Ticks() / session.TicksOf(session.Tick); tick != r.tick {
		*r = redirectRate{tick: tick}
	}
	r.count++
	return r.count > maxKept
}
