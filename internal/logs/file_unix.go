//go:build unix

package logs

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// mayWrite fails unless this process may write to the file at path, or create files in the folder.
func mayWrite(path string, isFolder bool) error {
	mode := uint32(unix.W_OK)
	if isFolder {
		mode |= unix.X_OK
	}
	if err := unix.Faccessat(unix.AT_FDCWD, path, mode, unix.AT_EACCESS); err != nil {
		return &fs.PathError{Op: "access", Path: path, Err: err}
	}
	return nil
}

// isDeleted reports whether an open file has been unlinked.
func isDeleted(info fs.FileInfo) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && s.Nlink == 0
}

// copyOwner gives f the owner and group of another file. It ignores failures, since the process may lack the
// permission, as it does under the gateway's systemd unit.
func copyOwner(f *os.File, from fs.FileInfo) {
	if s, ok := from.Sys().(*syscall.Stat_t); ok && f.Chown(int(s.Uid), int(s.Gid)) != nil {
		_ = f.Chown(-1, int(s.Gid))
	}
}

// tryLock takes an advisory lock on f, and reports false if another process holds it. On a file system without locks,
// it reports true.
func tryLock(f *os.File) (unlock func(), ok bool) {
	flock := func(how int) error { return control(f, func(fd int) error { return unix.Flock(fd, how) }) }
	return func() { _ = flock(unix.LOCK_UN) }, !errors.Is(flock(unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// blockUnlessPolled clears O_NONBLOCK if the runtime's poller does not support f, as for a named pipe on macOS. Writes
// would otherwise fail with EAGAIN.
func blockUnlessPolled(f *os.File) {
	if f.SetWriteDeadline(time.Time{}) != nil {
		_ = control(f, func(fd int) error { return unix.SetNonblock(fd, false) }) // a write that fails is retried
	}
}

// setAppend sets O_APPEND, which a shell's > leaves out, if f allows it.
func setAppend(f *os.File) {
	_ = control(f, func(fd int) error {
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
		if err == nil {
			_, err = unix.FcntlInt(uintptr(fd), unix.F_SETFL, flags|unix.O_APPEND)
		}
		return err
	})
}

func control(f *os.File, call func(fd int) error) (result error) {
	raw, err := f.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { result = call(int(fd)) })
	}
	return errors.Join(err, result)
}
