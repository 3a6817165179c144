package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// moveHeader tells a member by which word it may ask the client to move: by the text
// message U+F0FF "M" WORD, which the application does not see (docs/reference/protocol.md).
const moveHeader = "Kz-Move"

// How a move treats answers that are under way.
const (
	restWithin = time.Second      // the new connection waits so long for the old one to owe nothing
	lastWords  = time.Second      // the old one is read for at least so long after the change
	feedWithin = 10 * time.Second // the new one has so long to say whether it resumes a feed
	moveCheck  = 50 * time.Millisecond
)

// The new connection of a move has to last before it is used, because a backend may accept it and close it at once. Both
// times are within restWithin, so that a drain has no longer to wait.
const (
	probation      = 500 * time.Millisecond
	briefProbation = 100 * time.Millisecond // if it has brought a message, so that few are delivered twice
)

// settleTime is how long after a move a backend may still object to the client's second connection.
const settleTime = 3 * time.Second

// maxDeferrals is how many attempts of a move a member may turn down because it has more than its share of clients.
const maxDeferrals = 10

// A line is what a [Client] is connected by. While it moves, that is several connections: first
// conn and its successor, then conn and its predecessors.
type line struct {
	c      *Client
	conn   *Conn // in use
	began  time.Time
	served bool // conn has brought a message

	stop    context.CancelFunc // ends the search for next
	found   chan *Conn         // brings next, and is closed; nil when none is looked for
	next    *Conn              // stands, and is not used yet
	since   time.Time          // when next was found
	retired []retired          // oldest first
	check   *time.Ticker       // runs while there is next, or any is retired

	// Owned by the search while found is set.
	wait      retrier
	deferrals int // that are left

	silence context.Context // set if next is to replace a suspected conn; it ends with a sign of life
}

// A retired connection was in use until a move, and is read while responses may arrive.
type retired struct {
	conn  *Conn
	since time.Time
}

// isDone reports whether nothing is to be expected from r any more. An application that goes on
// writing to it does not keep it open.
func (r retired) isDone() bool {
	passed := time.Since(r.since) - lastWords
	return r.conn.over() || passed >= 0 && !r.conn.awaitsResponse() || passed >= r.conn.o.ResponseTimeout
}

func (c *Client) newLine(conn *Conn) *line {
	l := &line{c: c, conn: conn, began: time.Now(), check: time.NewTicker(moveCheck)}
	l.check.Stop()
	c.d.cursor.unpin()
	conn.replaceTimeout.Store(int64(conn.o.ReplaceTimeout))
	return l
}

// serve delivers messages until the connection in use ends, and moves when its member asks
// for that.
func (l *line) serve(ctx context.Context) error {
	for {
		var late, early, revived <-chan struct{}
		done := l.conn.done
		var last *Conn // older ones are read at each check
		if n := len(l.retired); n > 0 {
			last = l.retired[n-1].conn
			late = last.inbox.ready
		}
		if l.waits() {
			early, done = l.next.inbox.ready, nil
		}
		if l.silence != nil {
			revived = l.silence.Done()
		}
		select {
		case <-l.conn.inbox.ready:
			l.hear(l.conn, false)
		case <-l.c.d.cursor.unpinned:
			l.hear(l.conn, false)
		case <-late:
			l.hear(last, true)
		case <-early:
			signal(l.next.inbox.ready) // for who reads it
			l.answered()
		case <-l.conn.moves:
			l.search(ctx, nil)
		case silence := <-l.conn.suspicions:
			l.search(ctx, silence)
		case <-revived:
		case next := <-l.found:
			l.found = nil
			if next != nil {
				l.next, l.since = next, time.Now()
				l.check.Reset(moveCheck)
			}
		case <-l.check.C:
			l.sweep()
		case <-done:
			l.rest(l.conn)
			l.noteMove()
			if l.next == nil || l.next.over() || l.c.isFinal(l.conn.err) {
				return l.conn.err
			}
			l.change()
		case <-ctx.Done():
			if l.conn.over() { // by Client.Close
				l.rest(l.conn)
			}
			return ctx.Err()
		}
		l.step(ctx)
	}
}

// step goes on with a move when it is time.
func (l *line) step(ctx context.Context) {
	l.noteMove()
	if l.cancelReplacement(); l.next == nil {
		return
	}
	passed := time.Since(l.since)
	switch {
	case l.next.over():
		l.searchAgain(ctx)
	case l.waits():
		if passed >= feedWithin { // the member will close us, and we come back to our place
			l.c.hangUp(l.next, wsproto.CodeGoingAway, "")
			l.next = nil
			l.c.d.cursor.unpin()
		}
	case l.hasProved(passed) && l.conn.atRest() || passed >= restWithin:
		l.change()
	}
}

// hasProved reports whether next has lasted long enough. The replacement of a silent connection has nothing to prove.
func (l *line) hasProved(lasted time.Duration) bool {
	return l.silence != nil || lasted >= probation || lasted >= briefProbation && !l.next.inbox.empty()
}

// noteMove records the time if a move is under way.
func (l *line) noteMove() {
	if l.found != nil || l.next != nil {
		l.c.lastMove = time.Now()
	}
}

// isFinal reports whether err ends the client for good.
func (c *Client) isFinal(err error) bool { return c.d.final(err) && !c.mayBeDueToMove(err) }

// mayBeDueToMove reports whether err is a server's final close or refusal, during a move or just after one. A backend that
// allows one connection per user closes either connection of a move, with a code of its own choice.
func (c *Client) mayBeDueToMove(err error) bool {
	closed, isClose := errors.AsType[*CloseError](err)
	_, isRefusal := errors.AsType[*StatusError](err)
	isFromServer := isRefusal || isClose && closed.Remote
	return isFromServer && c.d.final(err) && time.Since(c.lastMove) < settleTime
}

// reportedCode returns the close code that the application sees for err. It might give up after the backend's own code.
func (c *Client) reportedCode(err error) wsproto.Code {
	code := closeCode(err)
	if code != wsproto.CodeAbnormal && c.mayBeDueToMove(err) {
		return wsproto.CodeServiceRestart
	}
	return code
}

// sweep delivers what has arrived on retired connections, and closes those that are done.
func (l *line) sweep() {
	l.retired = slices.DeleteFunc(l.retired, func(r retired) bool {
		done := r.isDone()
		for range r.conn.inbox.len() { // and no more: a busy server must not hold up the connection in use
			l.hear(r.conn, true)
		}
		if done {
			l.c.hangUp(r.conn, wsproto.CodeNormal, "moved")
		}
		return done
	})
	if l.next == nil && len(l.retired) == 0 {
		l.check.Stop()
	}
}

// waits reports whether next has been told the place of the client, and has not said yet whether it goes on there.
func (l *line) waits() bool { return l.next != nil && l.c.d.cursor.isPinned() }

// answered takes the first message of next. If it is a mark, all that the client has not got comes from there, and
// what the old connection still has is not read. Otherwise both are read, as those of any service.
func (l *line) answered() {
	if m, _ := l.next.inbox.peek(); isFirstMark(m) {
		l.change()
	}
	l.c.d.cursor.unpin()
}

// hear delivers one message that has arrived on conn; false when there is none. It waits for the answer of a server that
// has been told the place of the client, unless it is to be delivered anyway.
func (l *line) hear(conn *Conn, anyway bool) bool {
	m, mark, text, ok := l.c.d.cursor.take(conn, conn == l.conn, anyway)
	switch {
	case !ok:
		return false
	case mark == gapMark:
		l.c.h.State(State{Phase: Open, URI: l.c.uri, Member: conn.URI(), Conn: conn, Gap: parseGap(text)})
	case mark == noMark:
		l.served = l.served || conn == l.conn
		l.c.h.Message(m)
	}
	return true
}

// rest delivers what has arrived on conn.
func (l *line) rest(conn *Conn) {
	for l.hear(conn, true) {
	}
}

// cancelReplacement gives up the next connection if the one that it was to replace has shown a sign of life.
func (l *line) cancelReplacement() {
	if l.silence == nil || l.silence.Err() == nil {
		return
	}
	if l.stop(); l.found != nil {
		l.next = <-l.found
	}
	if l.next != nil {
		l.c.hangUp(l.next, wsproto.CodeGoingAway, "")
	}
	l.silence, l.found, l.next = nil, nil, nil
	l.c.d.cursor.unpin()
}

// search looks for the next connection until there is one. silence is nil for a move.
func (l *line) search(ctx, silence context.Context) {
	if l.cancelReplacement(); l.found != nil || l.next != nil {
		return
	}
	l.wait, l.deferrals = retrier{Retry: l.c.d.o.Retry, rand: l.c.d.o.Rand}, maxDeferrals
	if l.silence = silence; silence != nil {
		l.deferrals = 0
		l.c.d.blame(l.conn.addr)
	}
	l.startSearch(ctx, 0)
}

// searchAgain discards next, which has ended before it was used, like an attempt that has failed.
func (l *line) searchAgain(ctx context.Context) {
	failed := l.next
	l.next = nil
	l.stop()
	l.c.hangUp(failed, wsproto.CodeGoingAway, "")
	l.c.d.cursor.unpin()
	l.c.d.noteEnd(failed, 0, false, failed.err)
	if !l.c.d.final(failed.err) {
		l.startSearch(ctx, l.wait.next(failed.err))
	}
}

func (l *line) startSearch(ctx context.Context, delay time.Duration) {
	ctx, l.stop = context.WithCancel(ctx)
	found := make(chan *Conn, 1)
	l.found = found
	go func() {
		defer close(found)
		if delay > 0 {
			sleep(ctx, delay)
		}
		if conn := l.find(ctx); conn != nil {
			found <- conn
		}
	}()
}

// find dials until it has a connection. It returns nil after a final error, or when ctx ends.
func (l *line) find(ctx context.Context) *Conn {
	for ; ctx.Err() == nil; l.deferrals-- {
		l.c.d.canDefer = l.deferrals > 0
		conn, err := l.c.d.dial(ctx)
		l.c.d.canDefer = false
		if err == nil {
			return conn
		}
		if l.c.d.final(err) {
			return nil
		}
		if l.deferrals > 0 && isUnavailable(err) {
			l.wait.n = 0 // no backoff, because a drain may follow
		}
		sleep(ctx, l.wait.next(err))
	}
	return nil
}

// isUnavailable reports whether err is how a balancer defers a move.
func isUnavailable(err error) bool {
	var status *StatusError
	return errors.Is(err, ErrNoMember) || errors.As(err, &status) && status.Code == http.StatusServiceUnavailable
}

// change puts next into use. To the application that is the end of a connection and the
// beginning of another one, with no time between them.
func (l *line) change() {
	old := l.conn
	end := State{Phase: Closed, URI: l.c.uri, Member: old.URI(), Code: wsproto.CodeServiceRestart, Moved: true}
	isCutShort := old.over() && l.c.mayBeDueToMove(old.err) && old.awaitsResponse()
	isLoss := isCutShort || l.silence != nil // after which the application repeats its requests
	if l.silence != nil {
		old.lost(errSilent)
		l.silence = nil
	}
	if isLoss {
		end.Code, end.Err, end.Moved = l.c.reportedCode(old.err), old.err, false
	}
	l.next.replaceTimeout.Store(int64(old.o.ReplaceTimeout))
	l.c.backlog.reclaim(old)
	if l.conn, l.next = l.next, nil; l.c.d.cursor.isPinned() {
		l.c.hangUp(old, wsproto.CodeNormal, "moved")
	} else {
		l.retired = append(l.retired, retired{old, time.Now()})
	}
	l.began, l.served = time.Now(), false
	if !l.c.replace(l.conn) {
		return // the client is closed, and its context ends
	}
	l.c.h.State(end)
	l.c.opened(l.conn, end.Moved)
}

// end closes all connections. Nothing of the line runs any more then, but closing handshakes.
func (l *line) end() {
	l.check.Stop()
	if l.stop != nil {
		l.stop()
	}
	if l.found != nil {
		l.next = <-l.found
	}
	_, mine := l.c.ending()
	for _, r := range l.retired {
		if mine {
			_ = r.conn.Close(wsproto.CodeNormal, "moved")
			l.rest(r.conn)
		}
		l.c.hangUp(r.conn, wsproto.CodeGoingAway, "")
	}
	if l.next != nil {
		l.c.hangUp(l.next, wsproto.CodeGoingAway, "")
	}
	_ = l.conn.Close(wsproto.CodeGoingAway, "")
}

// hangUp closes conn while the client goes on.
func (c *Client) hangUp(conn *Conn, code wsproto.Code, reason string) {
	c.left.Go(func() { _ = conn.Close(code, reason) })
}

// atRest reports whether the server owes no answer, as far as numbers tell, and the
// application has read all.
func (c *Conn) atRest() bool { return c.owed.Load() <= 0 && c.inbox.empty() }

func (c *Conn) over() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}
