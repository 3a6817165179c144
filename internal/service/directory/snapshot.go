package directory

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
)

func init() { columns.Register("sending", new(SendingSnapshot)) }

// A SendingSnapshot is the snapshot of a response that is being sent from the cache. Content is the whole file, which
// the snapshot stores only once for all of its clients.
type SendingSnapshot struct {
	Content      []byte
	Offset, Left int // These are the start and length of the unsent part of Content.
}

// Snapshot implements [loophttp.Snapshotter].
func (s *memorySender) Snapshot(session.Passage) (any, bool) {
	return &SendingSnapshot{Content: s.content, Offset: s.offset, Left: s.left}, true
}

// Continue implements [loophttp.HandlerSnapshot].
func (k *SendingSnapshot) Continue(rc loophttp.RequestContext, _ loophttp.Handler, _ session.Passage) loophttp.RequestHandler {
	return &memorySender{rc: rc, content: k.Content, offset: k.Offset, left: k.Left}
}
