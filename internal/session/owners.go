package session

// The owners of a conversation are the other routes to which its backend may take its host and path to belong; package
// front/resolve finds them. They have admitted the client, and their logins and limits hold for as long as it stays.

// SetOwners notes the owners of c, unless c is not listed.
func (w *Worker) SetOwners(c Session, owners []*Route) {
	if e := c.entry(); len(owners) > 0 && e.index >= 0 {
		w.setOwners(e, owners)
	}
}

func (w *Worker) setOwners(e *Entry, owners []*Route) {
	if len(owners) > 0 {
		w.limits.owners[e] = owners
	} else {
		delete(w.limits.owners, e)
	}
}

// OwnersOf returns the owners of a conversation, a [Channel] or a httpsite.Visit. The caller must not modify them.
func OwnersOf(conversation any) []*Route {
	if e := entryOf(conversation); e != nil {
		return e.Worker().limits.owners[e]
	}
	return nil
}

// OwnersAt returns the owners that c would have at r, a route of the present configuration.
func (w *Worker) OwnersAt(c Session, r *Route) []*Route {
	if w.FindOwners == nil {
		return nil
	}
	return w.FindOwners(c, r)
}

// followOwners replaces the owners of c after a reload or an upgrade has given it another route.
func (w *Worker) followOwners(c Session) {
	if e := c.entry(); e.index >= 0 {
		w.setOwners(e, w.OwnersAt(c, e.Route()))
	}
}
