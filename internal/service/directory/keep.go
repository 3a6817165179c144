package directory

import (
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

func init() { columns.Register("sending", new(KeptSending)) }

// A KeptSending is the snapshot of a response out of memory. Content is the whole file, which the snapshot has only once
// for all of its clients.
type KeptSending struct {
	Content      []byte
	Offset, Left int // of what is still to be sent
}

// Keep implements [httpsite.Keeper].
func (s *sending) Keep(session.Passage) (any, bool) {
	return &KeptSending{Content: s.content, Offset: s.offset, Left: s.left}, true
}

// Continue implements [httpsite.KeptVisitor].
func (k *KeptSending) Continue(v httpsite.Visit, _ httpsite.Site, _ session.Passage) httpsite.Visitor {
	return &sending{visit: v, content: k.Content, offset: k.Offset, left: k.Left}
}
