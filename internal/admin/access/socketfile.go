//go:build unix

package access

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"github.com/kzfast/kzfast/internal/reload/inherit"
)

// listenSocket opens a socket for the user of this process. A lock beside it tells whether
// a socket that is there already is in use, also when two gateways start at once.
func listenSocket(path string, all *inherit.Listeners) (l net.Listener, unlock func(), err error) {
	if err := CheckSocketPath(path); err != nil {
		return nil, nil, err
	}
	var held lock
	if err = ownFolder(filepath.Dir(path)); err == nil {
		held, err = takeLock(path + ".lock")
	}
	if errors.Is(err, ErrBusy) {
		return nil, nil, err
	}
	if err != nil { // the socket of the old process serves as well as it did there
		l, err = all.Listen("unix", path, func() (net.Listener, error) { return nil, err })
		return l, func() {}, err
	}
	defer func() {
		if err != nil {
			held.release()
		}
	}()
	l, err = all.Listen("unix", path, func() (net.Listener, error) {
		if err := removeStale(path); err != nil {
			return nil, err
		}
		return privateSocket(path)
	})
	if err != nil {
		return nil, nil, err
	}
	return l, held.release, nil
}

// removeStale removes the socket of a gateway that was killed, and no other file.
func removeStale(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return errors.New("the file exists and is not a socket; set another path in <kz:admin.socket>")
	}
	return os.Remove(path)
}

// ownFolder makes the folder of a socket if it is missing. It refuses a folder that other users may change, as
// they could replace the socket by their own.
func ownFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	owner := ownerOf(info)
	switch {
	case !info.IsDir():
		return fmt.Errorf("%s is a symbolic link or not a directory; use the directory itself in <kz:admin.socket>", dir)
	case owner != os.Getuid() && owner != 0:
		return fmt.Errorf("%s belongs to another user; remove it, or set another path in <kz:admin.socket>", dir)
	case info.Mode().Perm()&0o022 != 0 && info.Mode()&fs.ModeSticky == 0:
		return fmt.Errorf("other users can write to %s; run: chmod go-w %s", dir, dir)
	}
	return nil
}

// writable reports whether this process can have a socket in a folder, which need not be there yet.
func writable(dir string) bool {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return writable(filepath.Dir(dir))
	}
	return err == nil && info.IsDir() && syscall.Access(dir, 2) == nil
}

// privateSocket opens a socket that only its owner may open, from the first moment on.
func privateSocket(path string) (net.Listener, error) {
	c := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		// Linux gives the file the mode of the socket. Elsewhere the call fails, and the
		// folder keeps others out until the file has its mode.
		return raw.Control(func(fd uintptr) { _ = syscall.Fchmod(int(fd), 0o600) })
	}}
	l, err := c.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// A lock is held until release, or until the process ends.
type lock struct{ file *os.File }

// takeLock fails with [ErrBusy] when somebody else holds the lock of that path.
func takeLock(path string) (lock, error) {
	for {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
		if err != nil {
			return lock{}, err
		}
		if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			f.Close()
			if errors.Is(err, syscall.EWOULDBLOCK) {
				return lock{}, ErrBusy
			}
			return lock{}, err
		}
		held, err := f.Stat()
		if there, gone := os.Lstat(path); err == nil && gone == nil && os.SameFile(there, held) {
			return lock{f}, nil
		}
		f.Close() // its last holder has removed it meanwhile
	}
}

func (l lock) release() {
	_ = os.Remove(l.file.Name()) // while it is held, so that nobody else's is removed
	l.file.Close()
}

// ownerOf is the user that a file belongs to.
func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

// othersMay reports whether others than its owner may read or change a file.
func othersMay(info fs.FileInfo) bool { return info.Mode().Perm()&0o077 != 0 }
