package directory

import (
	"errors"
	"hash/maphash"
	"os"
	"path"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/kzfast/kzfast/internal/service/download"
)

// A directory may have more small files than the [Memory] holds. An event loop reads such a file itself if the kernel
// has cached both its name and its content, using system calls that fail rather than wait for the disk.

// errMayBlock says that a goroutine has to serve the request.
var errMayBlock = errors.New("the file cannot be read without waiting")

// A loopReader is one event loop's state for reading small files from the kernel's page cache.
type loopReader struct {
	recent  [256]uint64 // recent has the hashes of recent cache misses, to detect popular files.
	content [maxWhole]byte
}

// A localDevice identifies a handler's file system, once a goroutine has found that it is local, so that event loops
// may open files on it.
type localDevice struct {
	number  atomic.Uint64 // number is the device number, or 0 if it is not known to be local.
	refused atomic.Bool   // The kernel or the file system lacks the non-blocking system calls.
}

// noteDevice lets event loops open files if both f and the base directory are on local file systems. It checks both,
// because a link or a mount may lie between them.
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
	_ = base.Close() // Nothing was written.
}

// readOnLoop reads the small file t from the page cache without blocking. The content is valid until the next call on
// that loop. For a popular file it returns errMayBlock, so that a goroutine serves and caches the file.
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
		m.wants(h, string(key)) // Count this request, so that the goroutine sees a repeat and caches the file.
		return nil, nil, errMayBlock
	}
	f, content := h.newFile(name, version), r.content[:version.size]
	if h.mayHaveSiblings(f) && !r.lacksSiblings(h, name) {
		return nil, nil, errMayBlock
	}
	h.setSum(f, xxhash.Sum64(content))
	return f, content, nil
}
