package directory

import (
	"errors"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These system calls are served from the kernel's caches, and bypass the Go scheduler as the engine's do. A regular
// system call wakes the runtime's monitor thread, which costs a lightly loaded loop more than the call itself.

// pathRoom is the size of the stack buffer for a path. Longer paths are allocated.
const pathRoom = 256

func errorOf(errno unix.Errno) error {
	if errno != 0 {
		return errno
	}
	return nil
}

func rawOpen(dir int, name, suffix string, how unix.OpenHow) (int, error) {
	path := append(append(append(make([]byte, 0, pathRoom), name...), suffix...), 0)
	fd, _, errno := unix.RawSyscall6(unix.SYS_OPENAT2, uintptr(dir), uintptr(unsafe.Pointer(&path[0])), uintptr(unsafe.Pointer(&how)), unix.SizeofOpenHow, 0, 0)
	return int(fd), errorOf(errno)
}

func rawClose(fd int) { _, _, _ = unix.RawSyscall(unix.SYS_CLOSE, uintptr(fd), 0, 0) }

// rawRead reads from the start of a file, but only the bytes that are in the page cache.
func rawRead(fd int, p []byte) (int, error) {
	vector := unix.Iovec{Base: unsafe.SliceData(p)}
	vector.SetLen(len(p))
	n, _, errno := unix.RawSyscall6(unix.SYS_PREADV2, uintptr(fd), uintptr(unsafe.Pointer(&vector)), 1, 0, 0, unix.RWF_NOWAIT)
	return int(n), errorOf(errno)
}

func rawState(dir int, name string, flags int) (state, error) {
	var st unix.Statx_t
	path := append(append(make([]byte, 0, pathRoom), name...), 0)
	_, _, errno := unix.RawSyscall6(unix.SYS_STATX, uintptr(dir), uintptr(unsafe.Pointer(&path[0])), uintptr(flags|unix.AT_NO_AUTOMOUNT),
		unix.STATX_BASIC_STATS, uintptr(unsafe.Pointer(&st)), 0)
	nanos := func(t unix.StatxTimestamp) int64 { return t.Sec*1e9 + int64(t.Nsec) }
	return state{uint32(st.Mode) & unix.S_IFMT, st.Nlink, unix.Mkdev(st.Dev_major, st.Dev_minor), st.Ino, int64(st.Size), nanos(st.Mtime), nanos(st.Ctime)}, errorOf(errno)
}

// again returns the current state of the step's path, like [step.now], but with a raw system call. The path must have
// been looked up within maxAge, so that the kernel has it cached.
func (s *step) again() state {
	flags := unix.AT_SYMLINK_NOFOLLOW
	if s.follows {
		flags = 0
	}
	now, err := rawState(unix.AT_FDCWD, s.place, flags)
	if err != nil && !errors.Is(err, unix.ENOENT) { // A sandbox may lack statx.
		now, _ = s.now()
	}
	return now
}
