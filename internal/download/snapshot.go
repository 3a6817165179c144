package download

import (
	"os"

	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

func init() { columns.Register("download", new(KeptDownload)) }

// A KeptDownload is the snapshot of a download. The file stays open, so it may have been replaced or removed.
type KeptDownload struct {
	FD           int
	Offset, Left int64
}

// Keep implements [httpsite.Keeper].
func (d *Download) Keep(session.Passage) (any, bool) {
	return &KeptDownload{FD: int(d.file.Fd()), Offset: d.offset, Left: d.left}, true
}

// Files returns the descriptor that the new process inherits.
func (k *KeptDownload) Files() []int { return []int{k.FD} }

// Continue implements [httpsite.KeptVisitor]. The download goes on with a prefetch, in the next turn of the loop.
func (k *KeptDownload) Continue(v httpsite.Visit, _ httpsite.Site, _ session.Passage) httpsite.Visitor {
	d := &Download{visit: v, file: os.NewFile(uintptr(k.FD), "download"), offset: k.Offset, left: k.Left, window: minWindow}
	d.yield()
	return d
}
