package directory

import (
	"os"

	"golang.org/x/sys/unix"
)

// A trail is the way to a file. While each of its steps is what it was, so is the file.
type trail []step

// maxSteps bounds the way, for links that lead in a circle.
const maxSteps = 40

// A step is a directory, a link or the file at the end.
type step struct {
	place   string
	follows bool // a link at place counts as what it leads to
	state
}

// A state tells a file or link from others, and from itself before a change. Of a directory it has
// the kind alone: what is in it may change.
type state struct {
	kind              uint32 // S_IFREG, S_IFDIR, S_IFLNK or another
	device, inode     uint64
	size              int64
	modified, changed int64 // Unix nanoseconds
}

func stateOf(st *unix.Stat_t) state {
	kind := uint32(st.Mode) & unix.S_IFMT
	if kind == unix.S_IFDIR {
		return state{kind: kind}
	}
	return state{kind, uint64(st.Dev), st.Ino, st.Size, st.Mtim.Nano(), st.Ctim.Nano()}
}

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
		if now, _ := t[i].now(); now != t[i].state { // which is zero where nothing is
			return false
		}
	}
	return true
}

// end is the file.
func (t trail) end() *step { return &t[len(t)-1] }

// stateIn is the state of an open file.
func stateIn(f *os.File) (s state, ok bool) {
	var st unix.Stat_t
	if inspect(f, func(fd int) error { return unix.Fstat(fd, &st) }) != nil {
		return s, false
	}
	return stateOf(&st), true
}

// inspect lends fn the descriptor of f.
func inspect(f *os.File, fn func(fd int) error) error {
	c, err := f.SyscallConn()
	if err != nil {
		return err
	}
	if failed := c.Control(func(fd uintptr) { err = fn(int(fd)) }); failed != nil {
		return failed
	}
	return err
}
