package directory

import (
	"errors"

	"golang.org/x/sys/unix"
)

// resolveCached is RESOLVE_CACHED of openat2(2), since Linux 5.12.
const resolveCached = 0x20

// read reads a regular file of up to maxWhole bytes into r.content.
func (r *loopReader) read(h *Handler, name string) (state, error) {
	fd, err := openCached(h.dir, name, "")
	if err != nil {
		return state{}, h.device.noteError(err)
	}
	defer rawClose(fd)
	version, err := rawState(fd, "", unix.AT_EMPTY_PATH)
	if err != nil {
		return state{}, h.device.noteError(err)
	}
	if version.kind != unix.S_IFREG || version.size > maxWhole {
		return state{}, errMayBlock
	}
	if version.device != h.device.number.Load() {
		h.device.number.Store(0)
		return state{}, errMayBlock
	}
	n, err := rawRead(fd, r.content[:version.size])
	if err == nil && int64(n) < version.size {
		err = errMayBlock
	}
	return version, h.device.noteError(err)
}

// lacksSiblings reports whether the kernel knows that name has no precompressed files.
func (*loopReader) lacksSiblings(h *Handler, name string) bool {
	for _, extension := range extensions[1:] {
		fd, err := openCached(h.dir, name, extension)
		if err == nil {
			rawClose(fd)
		}
		if !errors.Is(err, unix.ENOENT) {
			return false
		}
	}
	return true
}

// openCached opens name+suffix in dir. It fails if the lookup would wait for the disk, or leave dir or its file system.
func openCached(dir, name, suffix string) (int, error) {
	base, err := rawOpen(unix.AT_FDCWD, dir, "", unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: resolveCached})
	if err != nil {
		return -1, err
	}
	defer rawClose(base)
	return rawOpen(base, name, suffix, unix.OpenHow{
		Flags: uint64(openFlags | unix.O_CLOEXEC), Resolve: resolveCached | unix.RESOLVE_BENEATH | unix.RESOLVE_NO_XDEV,
	})
}

// noteError disables non-blocking reads if err shows that they are unsupported, and returns err.
func (d *localDevice) noteError(err error) error {
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EPERM) {
		d.refused.Store(true)
	}
	return err
}
