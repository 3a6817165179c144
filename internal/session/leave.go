package session

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A quota counts how many more clients are to be disconnected or asked to reconnect. All event loops share the counter,
// so the total does not depend on how clients are spread over the loops. It is safe for any goroutine.
type quota struct{ left atomic.Int64 }

func newQuota(n int) *quota {
	q := new(quota)
	q.left.Store(int64(n))
	return q
}

// spend calls leave to shed one client, unless the quota is used up. If leave succeeds, spend deducts one from the
// quota and reports true.
func (q *quota) spend(leave func() bool) bool {
	remaining := q.left.Add(-1)
	hasLeft := remaining >= 0 && leave()
	if !hasLeft {
		q.left.Add(1)
	}
	return hasLeft
}

func (q *quota) isSpent() bool { return q.left.Load() <= 0 }

// postWithQuota posts job to every worker's loop, with a shared quota of n clients. The order is random, because the
// first worker may use up the quota.
func postWithQuota(workers []*Worker, n int, job func(*Worker, *quota)) {
	if n <= 0 {
		return
	}
	q := newQuota(n)
	for _, i := range rand.Perm(len(workers)) {
		workers[i].Loop.Post(func() { job(workers[i], q) })
	}
}

// canLeave reports whether c may be closed to shed clients: c must be open, and not a plain HTTP request.
func canLeave(c Session) bool { return c.entry().State == StateOpen && !IsRequest(c) }

// CloseSome closes up to n open sessions, spread over several turns of the loop. HTTP requests in flight are left to
// finish.
func (w *Worker) CloseSome(n int, code wsproto.Code) { w.closeSome(newQuota(n), code, nil) }

// A Filter selects sessions. A nil Filter selects none.
type Filter func(Session) bool

func (f Filter) has(c Session) bool { return f != nil && f(c) }

// CloseSome closes up to n open sessions across all workers, except those that match the filter spared; see
// [Worker.CloseSome]. It is safe for any goroutine, and does not wait.
func CloseSome(workers []*Worker, n int, code wsproto.Code, spared Filter) {
	postWithQuota(workers, n, func(w *Worker, q *quota) { w.closeSome(q, code, spared) })
}

// MoveOrCloseSome sheds up to n clients of the workers. Clients that support it are asked to open a new connection
// before they disconnect. The others are closed with code, unless they match the filter spared. It does not wait.
func MoveOrCloseSome(workers []*Worker, n int, code wsproto.Code, spared Filter) {
	postWithQuota(workers, n, func(w *Worker, q *quota) {
		w.moveSome(q, anySession, func() {
			if w.Count() > len(w.moveTokens) {
				w.closeSome(q, code, func(c Session) bool { _, moves := w.moveTokens[c.entry()]; return moves || spared.has(c) })
			}
		})
	})
}

func (w *Worker) closeSome(q *quota, code wsproto.Code, spared Filter) {
	w.Walk(func(c Session) bool {
		if canLeave(c) && !checkTransfer(c) && !spared.has(c) {
			q.spend(func() bool { return closeForDrain(c, code) })
		}
		return !q.isSpent()
	}, nil)
}

// HasOnlyRequests reports whether all sessions of the workers are HTTP requests. It must not be called on a loop.
func HasOnlyRequests(ctx context.Context, workers []*Worker) bool {
	return holdsForAll(ctx, workers, IsRequest)
}

// HasEmulations reports whether any worker has an emulated WebSocket, and also reports true if ctx ends before that is
// known. It must not be called on a loop.
func HasEmulations(ctx context.Context, workers []*Worker) bool {
	return !holdsForAll(ctx, workers, func(c Session) bool { return c.entry().Tally.Carrier != Emulations })
}

func holdsForAll(ctx context.Context, workers []*Worker, holds func(Session) bool) bool {
	var other atomic.Bool
	err := WalkAll(ctx, workers, func(_ *Worker, c Session) bool {
		if !holds(c) {
			other.Store(true)
		}
		return !other.Load()
	})
	return err == nil && !other.Load()
}

// IsRecentRequest reports whether c is an HTTP request that has certainly begun less than age ago.
func (w *Worker) IsRecentRequest(c Session, age time.Duration) bool {
	return IsRequest(c) && c.entry().Age()+Tick < age
}

// closeForDrain closes c with code for a graceful shutdown. It reports false if c is already closing.
func closeForDrain(c Session, code wsproto.Code) bool {
	c.entry().Ends(ByDrain)
	return CutStream(c, code, "") || c.Drain(code)
}

// Revoke closes c because its client may no longer use the service: its login has expired, a reload has withdrawn its
// access, or an operator has kicked it. Unlike Close, Revoke also discards the client's buffered data, so nothing more
// reaches a backend.
func Revoke(c Session, why End, code wsproto.Code, reason string) {
	c.entry().Ends(why)
	c.entry().Note(Ending{Reason: reason})
	CutStream(c, code, reason)
	c.Revoke(code, reason)
}

// KickReason is the close reason that [Worker.Kill] sends. It lets another gateway distinguish a kick from the normal
// answer to its own Close frame, since both can have the code 1000.
const KickReason = "closed by an operator"

// Kill closes c with code at an operator's request.
func (w *Worker) Kill(c Session, code wsproto.Code) {
	Revoke(c, ByOperator, code, KickReason)
}

// RemovalCode returns the close code for a peer that must not take the removal of a client for a regular end, because
// messages may have been dropped: code if that tells of a failure, and otherwise 1001.
func RemovalCode(code wsproto.Code) wsproto.Code {
	const firstApplicationCode = 3000
	if code == wsproto.CodeNormal || code == wsproto.CodeNoStatus || code >= firstApplicationCode {
		return wsproto.CodeGoingAway
	}
	return code
}

// IsDrained reports whether the gateway is closing c to shed clients, as in a graceful shutdown.
func IsDrained(c Session) bool { return c.entry().end == ByDrain }

// CloseMatching closes the open sessions for which match returns true, including HTTP requests. It is safe for any
// goroutine, and does not wait.
func CloseMatching(workers []*Worker, code wsproto.Code, match func(*Worker, Session) bool) {
	for _, w := range workers {
		w.Loop.Post(func() {
			w.Walk(func(c Session) bool {
				if match(w, c) {
					CloseNow(c, code)
				}
				return true
			}, nil)
		})
	}
}

// CloseNow closes c at the deadline of a drain, even in the middle of a request or of a transfer on a byte stream.
func CloseNow(c Session, code wsproto.Code) {
	switch e := c.entry(); {
	case c.Kind() == KindBytes && e.State == StateOpen && c.HasBacklog():
		Revoke(c, ByDrain, code, "")
	case e.State == StateOpen, checkTransfer(c):
		closeForDrain(c, code)
	}
}

// Release sends clients back to the balancer, so that they find a less loaded member. surplus is how many clients this
// member has above its share. Release sends at most limit clients,
// and at most surplus minus those that are already leaving. It picks only clients that came from a balancer and
// reconnect through it by themselves, and no resumable session. It adds their number to sent. Release is safe for any
// goroutine, and does not wait.
func Release(workers []*Worker, surplus, limit int, sent *atomic.Int64) {
	if surplus <= 0 || limit <= 0 {
		return
	}
	var leaving, counted atomic.Int64
	for _, w := range workers {
		w.Loop.Post(func() {
			leaving.Add(int64(w.leaving))
			loopsCounted := counted.Add(1)
			if loopsCounted == int64(len(workers)) {
				postWithQuota(workers, min(surplus-int(leaving.Load()), limit), func(w *Worker, q *quota) { w.release(q, sent) })
			}
		})
	}
}

// release makes clients that came from a balancer reconnect until q is used up, and counts them in sent. It starts at a
// random session, so that the newest are not always chosen.
func (w *Worker) release(q *quota, sent *atomic.Int64) {
	visit := func(c Session) bool {
		e := c.entry()
		canReturn := e.Arrival == Returns && e.State == StateOpen && c.Kind() != KindResumable
		wasSent := canReturn && q.spend(func() bool { return w.sendBack(c) })
		if wasSent {
			sent.Add(1)
		}
		return !q.isSpent()
	}
	cursor := w.Cursor()
	cursor.SkipTo(w.Rand.IntN(w.Count() + 1))
	w.walk(cursor, visit, func() { w.Walk(visit, nil) })
}

// SendBack makes up to n clients that match the filter reconnect, and returns their number. HTTP requests that have not
// been upgraded are left to finish. It must not be called on a loop.
func SendBack(ctx context.Context, workers []*Worker, n int, match func(Session) bool) (sent int, err error) {
	q := newQuota(n)
	err = WalkAll(ctx, workers, func(w *Worker, c Session) bool {
		if canLeave(c) && match(c) {
			q.spend(func() bool { return w.sendBack(c) })
		}
		return !q.isSpent()
	})
	return n - int(q.left.Load()), err
}

// CountReturnable returns the number of open sessions for which match returns true and that [SendBack] could make
// reconnect. Plain HTTP requests do not count. It must not be called on a loop.
func CountReturnable(ctx context.Context, workers []*Worker, match func(Session) bool) (int, error) {
	var n atomic.Int64
	err := WalkAll(ctx, workers, func(_ *Worker, c Session) bool {
		if canLeave(c) && match(c) {
			n.Add(1)
		}
		return true
	})
	return int(n.Load()), err
}

// sendBack makes a client reconnect. It sends a request to move if the client supports that, and otherwise closes it
// with 1012 (service restart). It reports false if the client was already asked, or cannot be interrupted now.
func (w *Worker) sendBack(c Session) bool {
	e := c.entry()
	token, moves := w.moveTokens[e]
	if !moves {
		return !checkTransfer(c) && closeForDrain(c, wsproto.CodeServiceRestart)
	}
	return token != askedToMove && w.askToMove(e)
}

// SendBackNewest makes the n newest clients for which match returns true reconnect, except resumable sessions. Choosing
// the newest means that a client that comes back to this gateway is chosen again, and older sessions are left alone.
func SendBackNewest(ctx context.Context, workers []*Worker, n int, match func(Session) bool) error {
	last := LastID()
	rank := func(c Session) uint32 { return (last - c.entry().id) & maxID } // IDs wrap around.
	byLoop := make([][]uint32, len(workers))
	err := WalkAll(ctx, workers, func(w *Worker, c Session) bool {
		if canLeave(c) && c.Kind() != KindResumable && match(c) {
			i := slices.Index(workers, w)
			byLoop[i] = append(byLoop[i], rank(c))
		}
		return true
	})
	if err != nil {
		return err
	}
	newest := slices.Concat(byLoop...)
	slices.Sort(newest)
	newest = newest[:min(n, len(newest))]
	_, err = SendBack(ctx, workers, n, func(c Session) bool {
		_, found := slices.BinarySearch(newest, rank(c))
		return found
	})
	return err
}

// minDetachAge is how old a connection must be before a drain makes its client resume elsewhere. The delay prevents a
// tight reconnect loop if a load balancer keeps sending the client back to this gateway.
const minDetachAge = time.Second

// DetachSome disconnects up to n clients whose resumable sessions live at another gateway, so that they resume over new
// connections; see [Session].Detach. It is safe for any goroutine, and does not wait.
func DetachSome(workers []*Worker, n int, code wsproto.Code) {
	postWithQuota(workers, n, func(w *Worker, q *quota) {
		w.Walk(func(c Session) bool {
			if c.entry().State == StateOpen && c.entry().Age() >= minDetachAge {
				q.spend(func() bool { return c.Detach(code) })
			}
			return !q.isSpent()
		}, nil)
	})
}
