//go:build unix

package logs

import (
	"io/fs"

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
