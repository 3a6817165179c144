package session

import "slices"

// A list holds the sessions of one loop. It is paged because growing a single slice would produce more garbage than the
// entries themselves occupy.
type list struct {
	pages   []*[pageSize]Session
	n       int
	cursors []*Cursor // cursors are the iterations in progress, which remove has to adjust.
}

// pageSize is the number of sessions in one page of a [list]. It is not 512, so that a page and the allocator's header
// fit into 8 KiB instead of taking 9,472 bytes.
const pageSize = 511

func (l *list) at(i int) *Session { return &l.pages[i/pageSize][i%pageSize] }

func (l *list) put(i int, c Session) {
	*l.at(i) = c
	c.entry().index = int32(i)
}

func (l *list) add(c Session) {
	if l.n == len(l.pages)*pageSize {
		l.pages = append(l.pages, new([pageSize]Session))
	}
	l.put(l.n, c)
	l.n++
}

// remove takes e off the list. It fills the gap by moving one session for each affected [Cursor], so that no iteration
// in progress skips or repeats a session.
func (l *list) remove(e *Entry, o *origins) {
	gap := int(e.index)
	fillFrom := func(i int) {
		if i != gap {
			l.put(gap, *l.at(i))
			o.set(int32(gap), o.at(int32(i)))
			gap = i
		}
	}
	if len(l.cursors) > 1 {
		slices.SortFunc(l.cursors, func(a, b *Cursor) int { return a.left - b.left })
	}
	for _, c := range l.cursors {
		if c.left > int(e.index) {
			c.left--
			fillFrom(c.left)
		}
	}
	l.n--
	fillFrom(l.n)
	*l.at(l.n), e.index = nil, -1
	o.set(int32(l.n), 0)
}

// Replace puts the session successor into the worker's list instead of c, and transfers the ID, counters, user and
// limits of c to it.
func (w *Worker) Replace(c, successor Session) {
	from, to := c.entry(), successor.entry()
	*to = *from
	w.sessions.put(int(to.index), successor)
	from.index = -1
	moveKey(w.users, from, to)
	moveKey(w.targets, from, to)
	moveKey(w.accesses, from, to)
	moveKey(w.clients, from, to)
	moveKey(w.limits.claims, from, to)
	moveKey(w.limits.owners, from, to)
}

func moveKey[V any](m map[*Entry]V, from, to *Entry) {
	if v, ok := m[from]; ok {
		delete(m, from)
		m[to] = v
	}
}

// IsListed reports whether the session is on its worker's list, where drains, reloads and the admin API find it.
func (e *Entry) IsListed() bool { return e.index >= 0 }

// linked is the Entry.index of a resumable session's current connection, which is not in the worker's list itself.
const linked = -2

// LinkEntry returns the [Entry] for a link, which is the current connection of a resumable session. Its traffic is
// counted under r, but it is not listed as a session of its own.
func (w *Worker) LinkEntry(r *Route) Entry {
	return Entry{Tally: w.Tally(r, WebSockets), index: linked}
}

// IsLink reports whether e belongs to the current connection of a resumable session; see [Worker.LinkEntry].
func (e *Entry) IsLink() bool { return e.index == linked }

// SetLinkOwners sets the additional routes whose rate limits apply to e, the current connection of a resumable session.
func (e *Entry) SetLinkOwners(owners []*Route) { e.Worker().setOwners(e, owners) }

// Release marks a connection that is not in the worker's list of sessions as ended, without notifying its service.
func (e *Entry) Release() {
	e.marks |= told
	e.Resumes()
	e.Worker().setOwners(e, nil)
}

// Restart registers c as a new session of r, and preserves its fields for the access log.
func (w *Worker) Restart(c Session, r *Route) {
	access := w.accessOf(c)
	w.Remove(c)
	w.Add(c, r, WebSockets)
	if access != nil {
		w.setAccess(c.entry(), *access)
	}
}
