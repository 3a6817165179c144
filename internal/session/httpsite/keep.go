package httpsite

import "github.com/kzfast/kzfast/internal/session"

// A KeptVisitor is the snapshot of an HTTP request's handler for a binary upgrade; see [Keeper]. A request without one is
// served again from its beginning, if its method allows that.
type KeptVisitor interface {
	// Continue restores the request handler after a binary upgrade, or returns nil if it cannot. The [Site] serves the
	// request's accept URI in the new process, and is nil if the URI was removed. Continue must not write or end the
	// response before a later turn of the loop.
	Continue(v Visit, site Site, p session.Passage) Visitor
}

// A Keeper is an HTTP request handler that can save its state, so that the request survives a binary upgrade; see
// [session.Session].Keep.
type Keeper interface {
	Keep(p session.Passage) (kept any, ok bool)
}
