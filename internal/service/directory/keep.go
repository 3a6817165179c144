package directory

import (
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

func init() { columns.Register("sending", new(KeptSending)) }

// A KeptSending is the snapshot of a response that is being sent from the cache. Content is the whole file, which the
// snapshot stores only once for all of its clients.
type KeptSending struct {
	Content      []byte
	Offset, Left int // These are the start and length of the unsent part of Content.
}

// Keep implements [httpsite.Keeper].
func (s *sending) Keep(session.Passage) (any, bool) {
	return &KeptSending{Content: s.content, Offset: s.offset, Left: s.left}, true
}

// Continue implements [httpsite.KeptVisitor].
func (k *KeptSending) Continue(v httpsite.Visit, _ httpsite.Site, _ session.Passage) httpsite.Visitor {
	return &sending{visit: v, content: k.Content, offset: k.Offset, left: k.Left}
}
