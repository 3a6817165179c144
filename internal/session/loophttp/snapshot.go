package loophttp

import "github.com/kzfast/kzfast/internal/session"

// A HandlerSnapshot is the snapshot of an HTTP request's handler for a binary upgrade; see [Snapshotter]. A request
// without one is served again from its beginning, if its method allows that.
type HandlerSnapshot interface {
	// Continue restores the request handler after a binary upgrade, or returns nil if it cannot. handler serves the
	// request's accept URI in the new process, and is nil if the URI was removed. Writing or ending the response must
	// wait for a later turn of the loop.
	Continue(rc RequestContext, handler Handler, p session.Passage) RequestHandler
}

// A Snapshotter is an HTTP request handler that can save its state, so that the request survives a binary upgrade; see
// [session.Session].Snapshot.
type Snapshotter interface {
	Snapshot(p session.Passage) (snapshot any, ok bool)
}
