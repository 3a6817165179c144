package directory

import (
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/service/download"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// sendfile needs a file descriptor, so the cache holds one for each of a few popular files, for at most maxAge:
//
//	size            descriptor
//	up to maxWhole  none: copying is as cheap
//	up to maxCachedSize   an in-memory file with a second copy of the content; TLS and snapshots use the first
//	larger          the file itself, whose content stays in the page cache

const (
	// The cache holds at most maxDescriptors descriptors, and at most 1/descriptorShare of the limit on open files.
	maxDescriptors  = 256
	descriptorShare = 64
	// memoryFileShare limits the in-memory files, which duplicate cached content for sendfile, to 1/memoryFileShare of
	// the cache's size.
	memoryFileShare = 4
	// memoryFileAfter is the number of responses without TLS after which a file gets an in-memory file for sendfile.
	// Creating one costs about as much as it saves in two responses.
	memoryFileAfter = 4
	// memoryFileUntil is the number of responses after which no in-memory file is attempted, so that the loops stop
	// contending for the counter.
	memoryFileUntil = 256
)

func descriptorLimit() int32 {
	var files unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &files) != nil {
		return 0
	}
	return int32(min(files.Cur/descriptorShare, maxDescriptors))
}

// A descriptor is the open file from which a cache entry is sent with sendfile.
type descriptor struct {
	file   io.Closer // file is a fileutil.MemFile or a *download.Shared.
	bytes  int64     // bytes is how much of the cache's size the file uses.
	expiry *time.Timer
}

func (m *Memory) hasDescriptors() bool { return m.descriptors.Load() < m.maxDescriptors }

// share gives k, the cache entry of a large file, a shared descriptor of opened, and reports whether one was available.
// The caller must hold the cache's lock.
func (m *Memory) share(k *cacheEntry, opened *os.File) bool {
	if !m.hasDescriptors() {
		return false
	}
	file, err := download.Share(opened)
	if err == nil {
		m.hold(k, file, 0)
	}
	return err == nil
}

// addMemoryFile gives k an in-memory file for sendfile, if there is room. The caller must hold a reference to k. It
// runs on an event loop, so it gives up rather than wait for the lock.
func (m *Memory) addMemoryFile(k *cacheEntry) {
	if !m.keeps.TryLock() {
		return
	}
	defer m.keeps.Unlock()
	if k.descriptor.Load() != nil || !m.hasDescriptors() || m.inFiles.Load()+k.size > m.limit/memoryFileShare || !m.makeRoom(k.size) {
		return
	}
	if file, err := fileutil.NewMemFile(k.content); err == nil {
		m.hold(k, file, k.size)
	}
}

// hold makes file the descriptor of k, and schedules the expiry of k. Without the expiry, a file that is no longer
// requested would tie up a descriptor, and a deleted file its disk space.
func (m *Memory) hold(k *cacheEntry, file io.Closer, bytes int64) {
	m.descriptors.Add(1)
	m.used.Add(bytes)
	m.inFiles.Add(bytes)
	k.descriptor.Store(&descriptor{file, bytes, time.AfterFunc(m.descriptorLife, func() { m.expire(k) })})
}

// expire evicts k from the cache. A compressed copy is costly to remake, so it loses only its descriptor.
func (m *Memory) expire(k *cacheEntry) {
	if k.isCopy() && !k.refs.dropped.Load() {
		m.cacheCopy(k.path, k.content)
	}
	m.drop(k)
}

// release closes the descriptor of a cache entry that is no longer referenced.
func (m *Memory) release(d *descriptor) {
	d.expiry.Stop()
	_ = d.file.Close() // No data can be lost.
	m.descriptors.Add(-1)
	m.used.Add(-d.bytes)
	m.inFiles.Add(-d.bytes)
}

// memoryFile returns the descriptor of the in-memory file of k, or -1 if there is none. It stays open while the caller
// holds a reference to k.
func (k *cacheEntry) memoryFile() int {
	if d := k.descriptor.Load(); d != nil {
		return int(d.file.(fileutil.MemFile))
	}
	return -1
}

// shared returns the descriptor of a large file.
func (k *cacheEntry) shared() *download.Shared { return k.descriptor.Load().file.(*download.Shared) }
