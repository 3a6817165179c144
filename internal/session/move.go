package session

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A client moves by opening a new connection before it closes the old one. It announces this ability with a random
// token in its handshake, in the header "Kz-Move: TOKEN" or the query parameter ".kmove=TOKEN". The gateway asks it to
// move with the text message U+F0FF "M" TOKEN, which no other client is sent.

// moveHeader carries the move token. Browsers cannot set headers on a WebSocket, and use the query instead.
const moveHeader = "Kz-Move"

// MoveToken returns the token by which a handshake announces that the client can move to a new connection, or "".
func MoveToken(r *http1.Request) string {
	token, _ := r.Header(moveHeader)
	if token == nil {
		token, _ = r.QueryParam(".kmove")
	}
	if !IsClientToken(token) {
		return ""
	}
	return string(token)
}

// askedToMove replaces a client's token in Worker.moveTokens once the client has been asked to move.
const askedToMove = ""

// MoveSome asks up to n clients to open a new connection and then close their current one. Only clients that have
// announced support are asked. It is safe for any goroutine, and does not wait.
func MoveSome(workers []*Worker, n int) { MoveMatching(workers, n, anySession) }

func anySession(Session) bool { return true }

// MoveUnlessResumable asks up to n clients to switch to a new connection, like [MoveSome]. It skips resumable sessions,
// because switching would end them.
func MoveUnlessResumable(workers []*Worker, n int) {
	MoveMatching(workers, n, func(c Session) bool { return c.Kind() != KindResumable })
}

// MoveMatching asks up to n clients that match the filter to switch to a new connection, like [MoveSome].
func MoveMatching(workers []*Worker, n int, match func(Session) bool) {
	postWithQuota(workers, n, func(w *Worker, q *quota) { w.moveSome(q, match, nil) })
}

// moveSome asks the clients for which match returns true to switch to a new connection, until the quota q is used up or
// all have been asked. It then calls done, unless that is nil.
func (w *Worker) moveSome(q *quota, match func(Session) bool, done func()) {
	w.Walk(func(c Session) bool {
		if e := c.entry(); w.moveTokens[e] != askedToMove && match(c) {
			q.spend(func() bool { return w.askToMove(e) })
		}
		return !q.isSpent() && w.leaving < len(w.moveTokens)
	}, done)
}

// askToMove tells the client of e to open a new connection and close its current one. It reports false if the request
// cannot be sent now.
func (w *Worker) askToMove(e *Entry) bool {
	c := *w.sessions.at(int(e.index))
	wasSent := c.SendSignal(append([]byte("\uf0ffM"), w.moveTokens[e]...))
	if !wasSent {
		return false
	}
	w.moveTokens[e] = askedToMove
	w.leaving++
	e.Ends(ByDrain)
	return true
}

// SetMoveToken records the token with which the client of c can be asked to switch to a new connection, even if the
// client was asked before. An empty token is ignored.
func (w *Worker) SetMoveToken(c Session, token string) {
	if token == "" {
		return
	}
	if before, moves := w.moveTokens[c.entry()]; moves && before == askedToMove {
		w.leaving--
	}
	w.moveTokens[c.entry()] = token
}

// MoveTokenOf returns the token with which the client of c can be asked to switch to a new connection. It is "" if the
// client lacks support, or was already asked.
func (w *Worker) MoveTokenOf(c Session) string { return w.moveTokens[c.entry()] }

// MaxTokenLen is the maximum length of a token that a client chooses, in bytes.
const MaxTokenLen = 32

// IsClientToken reports whether its argument is a valid client-chosen token: 1 to MaxTokenLen digits and lowercase
// letters.
func IsClientToken(token []byte) bool {
	for _, c := range token {
		isDigit := '0' <= c && c <= '9'
		isLower := 'a' <= c && c <= 'z'
		if !isDigit && !isLower {
			return false
		}
	}
	return len(token) > 0 && len(token) <= MaxTokenLen
}
