package directory

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/service/download"
)

// A trail is the way to a file. While each of its steps is what it was, so is the file.
type trail []step

// maxSteps bounds the way, for links that lead in a circle.
const maxSteps = 40

// A step is a directory, a link or the file at the end.
type step struct {
	place   string
	follows bool // a link at place counts as what it leads to
	listed  bool // the names in a directory matter; otherwise only that it is one
	state
}

// A state tells a file, link or directory from others, and from itself before a change.
type state struct {
	kind              uint32 // S_IFREG, S_IFDIR, S_IFLNK or another
	links             uint32
	device, inode     uint64
	size              int64
	modified, changed int64 // Unix nanoseconds
}

func stateOf(st *unix.Stat_t) state {
	return state{uint32(st.Mode) & unix.S_IFMT, uint32(st.Nlink), uint64(st.Dev), st.Ino, st.Size, st.Mtim.Nano(), st.Ctim.Nano()}
}

func (s state) isDir() bool { return s.kind == unix.S_IFDIR }

func newStep(place string, follows bool) (s step, ok bool) {
	s = step{place: place, follows: follows}
	s.state, ok = s.now()
	return s, ok
}

func (s *step) now() (state, bool) {
	var st unix.Stat_t
	var err error
	if s.follows {
		err = unix.Stat(s.place, &st)
	} else {
		err = unix.Lstat(s.place, &st)
	}
	if err != nil {
		return state{}, false
	}
	return stateOf(&st), true
}

func (t trail) holds() bool {
	for i := range t {
		if !t[i].matches(t[i].again()) { // which is zero where nothing is
			return false
		}
	}
	return true
}

func (s *step) matches(now state) bool {
	return now == s.state || !s.listed && s.isDir() && now.isDir()
}

// with adds steps to t, with one system call for those that agree about a place.
func (t trail) with(steps ...step) trail {
	for _, s := range steps {
		if i := slices.IndexFunc(t, func(known step) bool { return known.place == s.place && known.state == s.state }); i >= 0 {
			t[i].follows, t[i].listed = t[i].follows && s.follows, t[i].listed || s.listed
		} else {
			t = append(t, s)
		}
	}
	return t
}

// end is the file.
func (t trail) end() *step { return &t[len(t)-1] }

// stateIn is the state of an open file.
func stateIn(f *os.File) (state, error) {
	var st unix.Stat_t
	err := download.Control(f, func(fd int) error { return unix.Fstat(fd, &st) })
	return stateOf(&st), err
}
