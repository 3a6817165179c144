package download

import (
	"os"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
)

func init() { columns.Register("download", new(DownloadSnapshot)) }

// A DownloadSnapshot is the snapshot of a download. The file stays open, so it may have been replaced or removed.
type DownloadSnapshot struct {
	FD           int
	Offset, Left int64
}

// Snapshot implements [loophttp.Snapshotter].
func (d *Download) Snapshot(session.Passage) (any, bool) {
	return &DownloadSnapshot{FD: int(d.file.Fd()), Offset: d.offset, Left: d.left}, true
}

// Files returns the descriptor that the new process inherits.
func (k *DownloadSnapshot) Files() []int { return []int{k.FD} }

// Continue implements [loophttp.HandlerSnapshot]. The download goes on with a prefetch, in the next turn of the loop.
func (k *DownloadSnapshot) Continue(rc loophttp.RequestContext, _ loophttp.Handler, _ session.Passage) loophttp.RequestHandler {
	d := &Download{req: rc, file: os.NewFile(uintptr(k.FD), "download"), offset: k.Offset, left: k.Left, window: minWindow}
	d.yield()
	return d
}
