package session

import "strings"

// A Target is the authority and the decoded path of a client's request, such as "example.com/chat/room1". A reload routes
// it again. Most conversations are with the accept URI itself, and have the empty Target, which takes no memory.
// Forwarded hosts that have owners follow the authority, each behind a blank.
type Target string

// Split returns the authority and the path.
func (t Target) Split() (authority, path []byte) {
	b, i := []byte(t), max(strings.IndexByte(string(t), '/'), 0)
	return b[:i], b[i:]
}

// TargetOf returns the target that c was opened with.
func TargetOf(c Session) Target {
	e := c.entry()
	return e.Worker().targets[e]
}

// SetTarget notes the target of c, unless c is not listed.
func (w *Worker) SetTarget(c Session, t Target) {
	if e := c.entry(); t != "" && e.index >= 0 {
		w.targets[e] = t
	}
}
