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
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/kzfast/kzfast/internal/snapshot/inherit"
)

// A socketFile listens on a Unix socket that only this process's user may open, and can recreate the socket if its file
// is removed. A lock file next to it shows whether an existing socket is in use, even if two gateways start at once.
type socketFile struct {
	path     string
	all      *inherit.Listeners
	listener atomic.Pointer[net.UnixListener]

	mu     sync.Mutex  // guards the fields below; lock it before calling methods of s.all
	file   fs.FileInfo // the socket file of listener, or nil
	lock   lock
	closed bool
}

// listenSocket opens the Unix socket at path, or inherits it from the previous process after a binary upgrade.
func listenSocket(path string, all *inherit.Listeners) (*socketFile, error) {
	if err := CheckSocketPath(path); err != nil {
		return nil, err
	}
	s := &socketFile{path: path, all: all}
	unclaimed := s.claim()
	if errors.Is(unclaimed, ErrBusy) {
		return nil, unclaimed
	}
	isNew := false
	l, err := all.Listen("unix", path, func() (net.Listener, error) {
		if unclaimed != nil { // checked only here, since an inherited socket is usable without the lock
			return nil, unclaimed
		}
		isNew = true
		return privateSocket(path)
	})
	if err != nil {
		s.lock.release()
		return nil, err
	}
	s.listener.Store(l.(*net.UnixListener))
	if isNew || isOwnSocket(path) { // an inherited socket may have lost its file
		s.file, _ = os.Lstat(path)
	}
	return s, nil
}

// claim checks that the socket's directory is private, and locks the socket's lock file unless s already holds it.
func (s *socketFile) claim() (err error) {
	if err := ensurePrivateDir(filepath.Dir(s.path)); err != nil || s.lock.isHeld() {
		return err
	}
	s.lock.release()
	s.lock, err = takeLock(s.path + ".lock")
	return err
}

// restore recreates the socket and its lock file if they are gone, and reports whether it has opened a new socket.
func (s *socketFile) restore() (reopened bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return false, nil
	case isAt(s.path, s.file):
		if !s.lock.isHeld() {
			_ = s.claim() // the socket works without the lock
		}
		return false, nil
	}
	if err := s.claim(); err != nil {
		return false, err
	}
	l, err := privateSocket(s.path)
	if err != nil {
		s.lock.release()
		return false, err
	}
	s.file, _ = os.Lstat(s.path)
	s.all.Replace(s.listener.Swap(l), l)
	return true, nil
}

// Accept implements [net.Listener].
func (s *socketFile) Accept() (net.Conn, error) {
	for {
		l := s.listener.Load()
		if c, err := l.Accept(); err == nil || l == s.listener.Load() {
			return c, err
		}
	}
}

// Addr implements [net.Listener].
func (s *socketFile) Addr() net.Addr { return s.listener.Load().Addr() }

// Close implements [net.Listener]. It removes the socket file and the lock file, unless another process has replaced
// them.
func (s *socketFile) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isAt(s.path, s.file) {
		_ = os.Remove(s.path)
	}
	s.lock.release()
	s.file, s.closed = nil, true
	return s.listener.Load().Close()
}

// isAt reports whether path names file, which may be nil.
func isAt(path string, file fs.FileInfo) bool {
	there, err := os.Lstat(path)
	return err == nil && os.SameFile(there, file)
}

// isListening reports whether a process has the socket at path open, even if it is too busy to accept.
func isListening(path string) bool {
	c, err := net.Dial("unix", path)
	if err == nil {
		c.Close()
	}
	return err == nil || errors.Is(err, syscall.EAGAIN)
}

// isOwnSocket reports whether this process listens at path.
func isOwnSocket(path string) bool {
	c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
	if err != nil {
		return errors.Is(err, syscall.EAGAIN) // a full backlog: admin commands queued up during the upgrade
	}
	defer c.Close()
	return !isOtherProcess(c)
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
	case isListening(path): // a running gateway whose lock file was removed
		return ErrBusy
	}
	return os.Remove(path)
}

// ensurePrivateDir creates the directory of a socket if it is missing. It refuses a directory that other users can
// write to, since they could replace the socket with their own.
func ensurePrivateDir(dir string) error {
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

// writable reports whether this process can create a socket in dir, which need not exist yet.
func writable(dir string) bool {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return writable(filepath.Dir(dir))
	}
	return err == nil && info.IsDir() && syscall.Access(dir, 2) == nil
}

// privateSocket opens a socket that is never accessible to anyone but its owner. Closing the listener does not remove
// its file.
func privateSocket(path string) (*net.UnixListener, error) {
	if err := removeStale(path); err != nil {
		return nil, err
	}
	c := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		// On Linux, the file inherits the socket's mode. Elsewhere this call fails, and the directory's mode keeps
		// others out until the Chmod below.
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
	socket := l.(*net.UnixListener)
	socket.SetUnlinkOnClose(false)
	return socket, nil
}

// A lock is an advisory file lock, held until release or until the process ends. The zero value is not held.
type lock struct {
	file *os.File
	info fs.FileInfo
}

// takeLock locks the file at path, creating it if needed. It returns [ErrBusy] if another process holds the lock.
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
		if info, err := f.Stat(); err == nil && isAt(path, info) {
			return lock{f, info}, nil
		}
		f.Close() // the previous holder has removed the file meanwhile
	}
}

// isHeld reports whether the lock keeps others out, which it does only while its file is in place.
func (l *lock) isHeld() bool { return l.file != nil && isAt(l.file.Name(), l.info) }

func (l *lock) release() {
	if l.isHeld() {
		_ = os.Remove(l.file.Name())
	}
	if l.file != nil {
		l.file.Close()
	}
	*l = lock{}
}

// ownerOf returns the user ID of a file's owner.
func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

// othersMay reports whether anyone but the owner has any permission on a file.
func othersMay(info fs.FileInfo) bool { return info.Mode().Perm()&0o077 != 0 }
