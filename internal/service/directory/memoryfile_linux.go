package directory

import (
	"os"

	"golang.org/x/sys/unix"
)

// newMemoryFile returns a file without a name that has a copy of content.
func newMemoryFile(content []byte) (*os.File, error) {
	const name = "kzfast-cache"
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), name)
	if _, err := f.Write(content); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}
