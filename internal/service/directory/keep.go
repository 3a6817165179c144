package directory

import (
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
)

func init() { columns.Register("sending", new(KeptSending)) }

// A KeptSending is the snapshot of a response out of memory. Content is the whole file, which the snapshot has only once
// for all of its clients.
type KeptSending struct {
	Content      []byte
	Offset, Left int // of what is still to be sent
}

// Keep implements [session.Keeper].
func (s *sending) Keep(session.Passage) (any, bool) {
	return &KeptSending{Content: s.content, Offset: s.offset, Left: s.left}, true
}

// Continue implements [session.KeptVisitor].
func (k *KeptSending) Continue(v session.Visit, _ session.Site, _ session.Passage) session.Visitor {
	return &sending{visit: v, content: k.Content, offset: k.Offset, left: k.Left}
}
