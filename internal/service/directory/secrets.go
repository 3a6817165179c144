package directory

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A SecretList says which files are secret. Its methods may wait for the disk.
type SecretList interface {
	// Candidates returns the paths of the files that may be secret now.
	Candidates() []string
	// IsSecret reports whether the file at a candidate path is secret. Unless there is an error, the result stays valid
	// until the file changes.
	IsSecret(path string) (bool, error)
	// Folders returns the real paths of the folders below which new secrets may appear. Some may not exist.
	Folders() []string
}

// Secrets identifies the files of a [SecretList] by device and inode, so that they are recognized under any name or
// link. It is safe for any goroutine.
type Secrets struct {
	list    SecretList
	index   atomic.Pointer[secretIndex] // replaced only if a scan finds a change
	scanned atomic.Int64                // when the last complete scan began, in Unix nanoseconds

	scanning sync.Mutex
	scans    atomic.Uint64 // the number of scans that have begun
}

// A secretIndex is the result of a scan. It never changes.
type secretIndex struct {
	candidates map[string]candidate // by path
	current    map[fileID]bool
	former     map[fileVersion]bool
	suspects
}

// A candidate describes the file that a scan found at a path that may hold a secret.
type candidate struct {
	state     // zero if no regular file is at the path
	isSecret  bool
	isCertain bool          // false if the content could not be read
	versions  []fileVersion // the latest secrets at this path, the oldest first
	address
}

// maxVersions limits how many earlier versions of a secret file are remembered for each path. They stay protected
// because a replaced key may still be valid.
const maxVersions = 16

type fileID struct{ device, inode uint64 }

// A fileVersion identifies one version of a file's content. It is unaffected by renames and new links, and does not
// match another file that reuses the inode.
type fileVersion struct {
	fileID
	size, modified int64
}

func (s state) id() fileID { return fileID{s.device, s.inode} }

func (s state) fileVersion() fileVersion { return fileVersion{s.id(), s.size, s.modified} }

// NewSecrets returns the Secrets of list, without reading the disk. previous holds the Secrets from before a reload, or
// is nil.
func NewSecrets(list SecretList, previous *Secrets) *Secrets {
	s, index := &Secrets{list: list}, &secretIndex{candidates: make(map[string]candidate)}
	if previous != nil {
		for path, c := range previous.index.Load().candidates {
			index.candidates[path] = candidate{versions: c.versions}
		}
	}
	s.index.Store(index)
	return s
}

// Scan updates the index with the files that are now at the list's paths. Concurrent callers may share one scan.
func (s *Secrets) Scan() {
	before := s.scans.Load()
	s.scanning.Lock()
	defer s.scanning.Unlock()
	if s.scans.Load() != before {
		return
	}
	s.scans.Add(1)
	began, old := time.Now(), s.index.Load()
	candidates := make(map[string]candidate, len(old.candidates))
	for path, c := range old.candidates {
		if len(c.versions) > 0 { // a key that a reload has taken off the list may still be valid
			candidates[path] = candidate{isCertain: true, versions: c.versions}
		}
	}
	for _, path := range s.list.Candidates() {
		candidates[path] = s.examine(path, old.candidates[path])
	}
	stores := storesAt(s.list.Folders())
	if old.current == nil || !maps.EqualFunc(candidates, old.candidates, candidate.equals) || !slices.Equal(stores, old.stores) {
		s.index.Store(newSecretIndex(candidates, stores))
	}
	s.scanned.Store(began.UnixNano())
}

// Watch scans the secrets every maxAge until ctx ends. These scans find changes that no request triggers a scan for,
// and record each key so that it is still recognized after it has been replaced. A scan may outlast ctx if the file
// system hangs.
func (s *Secrets) Watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-tasks.AfterAligned(maxAge):
			s.Scan()
		}
	}
}

// examine describes the file that is now at path. c is the result of the previous scan for that path.
func (s *Secrets) examine(path string, c candidate) candidate {
	now, _ := newStep(path, true)
	if now.kind != unix.S_IFREG {
		return candidate{versions: c.versions, address: addressOf(path)}
	}
	if now.state == c.state && c.isCertain {
		return c
	}
	isSecret, err := s.list.IsSecret(path)
	c.state, c.isSecret, c.isCertain, c.address = now.state, isSecret, err == nil, addressOf(path)
	if version := now.fileVersion(); isSecret && err == nil && !slices.Contains(c.versions, version) {
		c.versions = slices.Concat(c.versions[max(0, len(c.versions)+1-maxVersions):], []fileVersion{version})
	}
	return c
}

func (c candidate) equals(d candidate) bool {
	return c.state == d.state && c.isSecret == d.isSecret && c.isCertain == d.isCertain &&
		c.folder == d.folder && slices.Equal(c.names, d.names)
}

func newSecretIndex(candidates map[string]candidate, stores []store) *secretIndex {
	x := &secretIndex{candidates, make(map[fileID]bool), make(map[fileVersion]bool), newSuspects(candidates, stores)}
	for _, c := range candidates {
		if c.isSecret {
			x.current[c.id()] = true
		}
		for _, version := range c.versions {
			x.former[version] = true
		}
	}
	return x
}

func (x *secretIndex) has(file state) bool {
	return x.current[file.id()] || x.former[file.fileVersion()]
}

// clockTick is an upper bound on the granularity of the clock that the kernel uses for file timestamps.
const clockTick = 20 * time.Millisecond

// covers reports whether file has been unchanged since before the last scan began. It compares the file's ctime, which
// creating, linking and renaming all update.
func (s *Secrets) covers(file state) bool {
	margin := clockTick
	if file.changed%int64(time.Second) == 0 { // the file system's timestamps have a resolution of seconds
		margin = quiet
	}
	return file.changed+int64(margin) < s.scanned.Load()
}
