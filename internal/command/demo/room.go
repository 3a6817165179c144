package demo

import (
	"bytes"
	"embed"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/kzfast/kzfast/client/js"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/command/setup"
)

// files are the page, and what the members have beyond those of a home.
//
//go:embed web member.xml
var files embed.FS

const (
	roomPattern = "kzfast-demo-*"
	roomLock    = "lock"
)

// A room is the temporary directory of one demo: the home of its members. A
// lock on a file in it lasts as long as the process, so that a room whose demo
// was killed can be told from one in use.
type room struct {
	dir  string
	lock *os.File

	operator, guest login
}

// newRoom makes a room with configurations and pages for a kzfast program, and
// removes rooms that killed demos have left.
func newRoom(program string, places []*place) (*room, error) {
	sweep()
	dir, err := os.MkdirTemp("", roomPattern)
	if err != nil {
		return nil, err
	}
	r := &room{dir: dir}
	r.lock, err = lockRoom(dir)
	if err == nil {
		err = r.fill(program, places)
	}
	if err != nil {
		return nil, errors.Join(err, r.remove())
	}
	return r, nil
}

func lockRoom(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, roomLock), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// sweep removes rooms nobody is in. One without a lock file is being made.
func sweep() {
	dirs, _ := filepath.Glob(filepath.Join(os.TempDir(), roomPattern))
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(dir, roomLock)); err != nil {
			continue
		}
		if f, err := lockRoom(dir); err == nil {
			(&room{dir: dir, lock: f}).remove()
		}
	}
}

func (r *room) fill(program string, places []*place) error {
	if _, err := setup.Make(r.dir, program); err != nil {
		return err
	}
	if err := r.writeLogins(); err != nil {
		return err
	}
	member, err := files.ReadFile("member.xml")
	if err != nil {
		return err
	}
	for _, p := range places {
		if err := os.WriteFile(r.path(p.File), bytes.ReplaceAll(member, []byte("member-1"), []byte(p.Name)), 0o644); err != nil {
			return err
		}
	}
	pages, err := files.ReadDir("web")
	if err != nil {
		return err
	}
	for _, p := range pages {
		text, err := files.ReadFile("web/" + p.Name())
		if err != nil {
			return err
		}
		if err := os.WriteFile(r.page(p.Name()), text, 0o644); err != nil {
			return err
		}
	}
	if err := r.relocate(places); err != nil {
		return err
	}
	if err := errors.Join(r.write(reportFile, report{}), r.write(lostFile, []string{})); err != nil {
		return err
	}
	return os.WriteFile(r.page("kzfast.js"), js.Source, 0o644)
}

// page is a file of the page that the members serve.
func (r *room) page(name string) string { return r.path("web/extras/" + name) }

func (r *room) path(name string) string { return filepath.Join(r.dir, name) }

// sockets are those at which the members answer this user.
func (r *room) sockets() (list []string) {
	for _, p := range places {
		list = append(list, access.SocketPath(r.path(p.File)))
	}
	return list
}

func (r *room) remove() error {
	for _, socket := range r.sockets() { // a member that was killed leaves its own
		os.Remove(socket)
		os.Remove(socket + ".lock")
	}
	err := os.RemoveAll(r.dir)
	if r.lock != nil {
		err = errors.Join(err, r.lock.Close())
	}
	return err
}
