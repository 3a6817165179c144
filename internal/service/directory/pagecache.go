package directory

import (
	"errors"
	"hash/maphash"
	"os"
	"path"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/kzfast/kzfast/internal/download"
)

// A site may have more small files than the [Memory] holds. A loop reads those itself if the kernel has both name and content
// in its caches, by system calls that fail rather than wait for the disk.

// errMayBlock says that a goroutine has to serve the request.
var errMayBlock = errors.New("the file cannot be read without waiting")

// A loopReader is what one loop needs for that.
type loopReader struct {
	recent  [256]uint64 // hashes of the keys that it has missed
	content [maxWhole]byte
}

// A localDevice is the file system of a handler, once a goroutine has found that a loop may open files there.
type localDevice struct {
	number  atomic.Uint64 // 0 for none
	refused atomic.Bool   // the kernel or the file system lacks those system calls
}

// noteDevice lets loops open files if both f and the base are local: a link or a mount may lie between them.
func (h *Handler) noteDevice(f *file, opened *os.File) {
	d := &h.device
	if d.refused.Load() || d.number.Load() == f.version.device || !download.IsLocal(opened) {
		return
	}
	base, err := h.files.Open(".")
	if err != nil {
		return
	}
	if download.IsLocal(base) {
		d.number.Store(f.version.device)
	}
	_ = base.Close() // nothing was written
}

// readOnLoop returns the file of t for one response: its content lasts until the next call. It leaves a popular file to the
// goroutine, which keeps it.
func (h *Handler) readOnLoop(loop int, t target, key []byte) (*file, []byte, error) {
	m, name := h.memory, t.name
	if t.slash {
		name = path.Join(name, h.welcome)
	}
	if loop >= len(m.readers) || t.slash && h.welcome == "" || h.device.refused.Load() {
		return nil, nil, errMayBlock
	}
	if m.readers[loop] == nil {
		m.readers[loop] = new(loopReader)
	}
	r, hash := m.readers[loop], maphash.Bytes(m.seed, key)
	recent := &r.recent[hash%uint64(len(r.recent))]
	isPopular := *recent == hash || isLucky()
	if *recent = hash; h.device.number.Load() == 0 {
		return nil, nil, errMayBlock
	}
	version, err := r.read(h, name)
	if err != nil {
		return nil, nil, err
	}
	if !h.guard.isPublic(name, version) {
		return nil, nil, errMayBlock
	}
	if isPopular && m.isQuiet(version) {
		m.wants(h, string(key)) // so that the goroutine's request is the second
		return nil, nil, errMayBlock
	}
	f, content := h.newFile(name, version), r.content[:version.size]
	if h.mayHaveSiblings(f) && !r.lacksSiblings(h, name) {
		return nil, nil, errMayBlock
	}
	h.setSum(f, xxhash.Sum64(content))
	return f, content, nil
}
