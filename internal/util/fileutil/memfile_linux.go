package fileutil

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

// NewMemFile returns a file with a copy of content, which must not be empty.
func NewMemFile(content []byte) (MemFile, error) {
	fd, err := unix.MemfdCreate("kzfast-cache", unix.MFD_CLOEXEC)
	if err != nil {
		return -1, err
	}
	if n, err := unix.Write(fd, content); n != len(content) {
		return -1, errors.Join(io.ErrShortWrite, err, unix.Close(fd))
	}
	mapping, err := unix.Mmap(fd, 0, len(content), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return -1, errors.Join(err, unix.Close(fd))
	}
	mappings.Store(fd, mapping)
	return MemFile(fd), nil
}
