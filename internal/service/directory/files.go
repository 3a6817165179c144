package directory

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// openFlags keep a FIFO in the directory from blocking its reader for ever.
const openFlags = os.O_RDONLY | syscall.O_NONBLOCK

// A base is the directory that is served.
type base interface {
	// Open opens a file by its slash-separated name below the base.
	Open(name string) (*os.File, error)
	// Trail is the way to a regular file that Open would open; nil where that is not certain.
	Trail(name string) trail
}

// restricted is a base directory, absolute, out of which no link leads.
type restricted string

// Open opens name with every element resolved inside the base.
func (d restricted) Open(name string) (*os.File, error) {
	root, err := os.OpenRoot(string(d))
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if top, isDeep := cutDeepPath(name); isDeep { // os.Root would split all of it before it finds the first element missing
		if _, err := root.Stat(top); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			return nil, err
		}
	}
	f, err := root.OpenFile(name, openFlags, 0)
	if err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENAMETOOLONG) {
		return f, err
	}
	// An absolute link is refused by os.Root even when it stays inside. Its
	// target is opened through the same root, so losing a race against a
	// changed link cannot lead out either.
	if inside, ok := d.canonical(name); ok && inside != name {
		if f, again := root.OpenFile(inside, openFlags, 0); again == nil {
			return f, nil
		}
	}
	return nil, err
}

// cutDeepPath returns the first 32 elements of a path that has more.
func cutDeepPath(name string) (top string, isDeep bool) {
	rest := name
	for range 32 {
		if _, rest, isDeep = strings.Cut(rest, "/"); !isDeep {
			return name, false
		}
	}
	return name[:len(name)-len(rest)-1], true
}

// Trail has every element and every link on the way, none of which leads out.
func (d restricted) Trail(name string) (t trail) {
	place, rest := string(d), strings.Split(name, "/")
	for len(rest) > 0 && len(t) < maxSteps {
		next := rest[0]
		rest = rest[1:]
		switch {
		case next == "" || next == ".":
			continue
		case next == ".." && place == string(d):
			return nil
		case next == "..":
			place = filepath.Dir(place)
			continue
		}
		s, ok := newStep(filepath.Join(place, next), false)
		t = append(t, s)
		switch {
		case !ok:
			return nil
		case s.kind == unix.S_IFDIR:
			place = s.place
		case s.kind == unix.S_IFLNK:
			to, err := os.Readlink(s.place)
			if err != nil || filepath.IsAbs(to) {
				return nil
			}
			rest = append(strings.Split(to, "/"), rest...)
		case s.kind == unix.S_IFREG && len(rest) == 0:
			return t
		default:
			return nil
		}
	}
	return nil
}

// canonical is name without links, relative to the base.
func (d restricted) canonical(name string) (string, bool) {
	real, err := filepath.EvalSymlinks(filepath.Join(string(d), filepath.FromSlash(name)))
	if err != nil {
		return "", false
	}
	base, err := filepath.EvalSymlinks(string(d))
	if err != nil {
		return "", false
	}
	rel, err := filepath.Rel(base, real)
	return rel, err == nil && filepath.IsLocal(rel)
}

// following is a base directory, absolute, whose links are followed anywhere.
type following string

// Open opens name, which contains no dot segments.
func (d following) Open(name string) (*os.File, error) {
	return os.OpenFile(filepath.Join(string(d), filepath.FromSlash(name)), openFlags, 0)
}

// Trail is the file alone, wherever links lead.
func (d following) Trail(name string) trail {
	s, ok := newStep(filepath.Join(string(d), filepath.FromSlash(name)), true)
	if !ok || s.kind != unix.S_IFREG {
		return nil
	}
	return trail{s}
}
