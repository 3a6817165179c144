package directory

import (
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/download"
	"github.com/kzfast/kzfast/internal/util/memfile"
)

// sendfile needs a descriptor, so a [Memory] holds one for each of a few popular files, for maxAge at most:
//
//	size            descriptor
//	up to maxWhole  none: one copy costs no more
//	up to maxKept   a memory file with a second copy of the content; TLS and snapshots use the first
//	larger          the file itself, whose content stays in the page cache

const (
	// maxDescriptors and descriptorShare, a part of the limit of open files, bound those descriptors.
	maxDescriptors  = 256
	descriptorShare = 64
	// memoryFileShare is the part of the memory that second copies may take from other files.
	memoryFileShare = 4
	// memoryFileAfter is the response to a plain connection with which a file gets a memory file. Making one costs about
	// as much as it saves in two responses.
	memoryFileAfter = 4
	// memoryFileUntil is the last response that tries, so that loops do not go on counting together.
	memoryFileUntil = 256
)

func descriptorLimit() int32 {
	var files unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &files) != nil {
		return 0
	}
	return int32(min(files.Cur/descriptorShare, maxDescriptors))
}

// A descriptor is what a kept file holds open.
type descriptor struct {
	file   io.Closer // a memfile.File or a *download.Shared
	bytes  int64     // that it takes of the memory
	expiry *time.Timer
}

func (m *Memory) hasDescriptors() bool { return m.descriptors.Load() < m.maxDescriptors }

// share gives a large file a descriptor of opened, and reports whether there was one to spare. The caller has the lock.
func (m *Memory) share(k *kept, opened *os.File) bool {
	if !m.hasDescriptors() {
		return false
	}
	file, err := download.Share(opened)
	if err == nil {
		m.hold(k, file, 0)
	}
	return err == nil
}

// addMemoryFile gives k a memory file if there is room for it. The caller is a user of k, and is on a loop, which must not
// wait for the lock.
func (m *Memory) addMemoryFile(k *kept) {
	if !m.keeps.TryLock() {
		return
	}
	defer m.keeps.Unlock()
	if k.descriptor.Load() != nil || !m.hasDescriptors() || m.inFiles.Load()+k.size > m.limit/memoryFileShare || !m.makeRoom(k.size) {
		return
	}
	if file, err := memfile.New(k.content); err == nil {
		m.hold(k, file, k.size)
	}
}

// hold makes file the descriptor of k. A file that nobody asks for must not keep it from others, nor keep the disk space
// of a deleted file, so k expires.
func (m *Memory) hold(k *kept, file io.Closer, bytes int64) {
	m.descriptors.Add(1)
	m.used.Add(bytes)
	m.inFiles.Add(bytes)
	k.descriptor.Store(&descriptor{file, bytes, time.AfterFunc(m.descriptorLife, func() { m.expire(k) })})
}

// expire drops k. A compressed copy is costly to make again, and loses only its descriptor.
func (m *Memory) expire(k *kept) {
	if k.isCopy() && !k.users.dropped.Load() {
		m.keepCopy(k.path, k.content)
	}
	m.drop(k)
}

// release closes the descriptor of a file that has no users any more.
func (m *Memory) release(d *descriptor) {
	d.expiry.Stop()
	_ = d.file.Close() // no data is lost
	m.descriptors.Add(-1)
	m.used.Add(-d.bytes)
	m.inFiles.Add(-d.bytes)
}

// memoryFile returns a descriptor, or -1 if k has none. It stays open while the caller is a user of k.
func (k *kept) memoryFile() int {
	if d := k.descriptor.Load(); d != nil {
		return int(d.file.(memfile.File))
	}
	return -1
}

// shared returns the descriptor of a large file.
func (k *kept) shared() *download.Shared { return k.descriptor.Load().file.(*download.Shared) }
