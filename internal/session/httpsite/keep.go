package httpsite

import "github.com/kzfast/kzfast/internal/session"

// A KeptVisitor is the snapshot of a [Visitor] that is a [Keeper]. The request of any other visitor is served again from
// its beginning, if its method allows that.
type KeptVisitor interface {
	// Continue returns the visitor that goes on with v, or nil if there can be none. site serves the request's accept URI in
	// the new process, and is nil if nothing does. Continue must not write to v or end it before a later turn of the loop.
	Continue(v Visit, site Site, p session.Passage) Visitor
}

// A Keeper is a [Visitor] that can go on in the new process; see [session.Session].Keep.
type Keeper interface {
	Keep(p session.Passage) (kept any, ok bool)
}
