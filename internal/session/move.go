package session

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A client that can move opens its next connection before it gives up the one it has. It
// says so by a random word in its handshake, the header "Kz-Move: WORD" or ".kmove=WORD" in
// the query, and is asked to move by the text message U+F0FF "M" WORD. Nobody else is sent
// such a message. The client closes the old connection when the new one stands.

// moveHeader is for clients that can send one; a page in a browser cannot.
const moveHeader = "Kz-Move"

// Mover is the word of a client that can move, "" for all others.
func Mover(r *http1.Request) string {
	word, _ := r.Header(moveHeader)
	if word == nil {
		word, _ = r.QueryParam(".kmove")
	}
	if !IsWord(word) {
		return ""
	}
	return string(word)
}

// asked stands in Worker.movers for the word of a client that has been asked to move.
const asked = ""

// MoveSome asks up to n clients of the workers to move. Safe for any goroutine; it does not wait.
func MoveSome(workers []*Worker, n int) { MoveThose(workers, n, anySession) }

func anySession(Session) bool { return true }

// MoveUnlessResumable is [MoveSome] without the resumable sessions, which a move would end.
func MoveUnlessResumable(workers []*Worker, n int) {
	MoveThose(workers, n, func(c Session) bool { return c.Kind() != KindResumable })
}

// MoveThose is [MoveSome] for the clients for which which reports true.
func MoveThose(workers []*Worker, n int, which func(Session) bool) {
	share(workers, n, func(w *Worker, q *quota) { w.moveSome(q, which, nil) })
}

// moveSome asks those clients to move until q is spent or all have been asked, and then calls done, which may be nil.
func (w *Worker) moveSome(q *quota, which func(Session) bool, done func()) {
	w.Walk(func(c Session) bool {
		if e := c.entry(); w.movers[e] != asked && which(c) {
			q.spend(func() bool { return w.ask(e) })
		}
		return !q.isSpent() && w.leaving < len(w.movers)
	}, done)
}

// ask asks the client of e to move. It reports false when that is not possible now.
func (w *Worker) ask(e *Entry) bool {
	if c := *w.conversations.at(int(e.index)); !c.SendSignal(append([]byte("\uf0ffM"), w.movers[e]...)) {
		return false
	}
	w.movers[e] = asked
	w.leaving++
	e.Ends(ByDrain)
	return true
}

// SetMover notes the word of a client that can move, unless that is empty. The client may be asked again.
func (w *Worker) SetMover(c Session, word string) {
	if word == "" {
		return
	}
	if before, moves := w.movers[c.entry()]; moves && before == asked {
		w.leaving--
	}
	w.movers[c.entry()] = word
}

// MoverOf returns the word of a client that can move and has not been asked to.
func (w *Worker) MoverOf(c Session) string { return w.movers[c.entry()] }

// MaxWord is the longest word of a client, in bytes.
const MaxWord = 32

// IsWord reports whether word is one that a client may choose for itself.
func IsWord(word []byte) bool {
	for _, c := range word {
		if (c < '0' || c > '9') && (c < 'a' || c > 'z') {
			return false
		}
	}
	return len(word) > 0 && len(word) <= MaxWord
}
