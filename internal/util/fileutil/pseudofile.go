package fileutil

import (
	"io/fs"
	"syscall"
)

// This file reads the small files of /proc and /sys that a member samples every second.
//
// [os.ReadFile] takes three times as many system calls for them. It also registers each with the netpoller, which wakes
// another thread.

// ReadPseudo reads the start of a file into buf, and returns the part that it has filled. The kernel generates such a
// file whole, so one read gets all that fits. Errors are of type [*fs.PathError].
func ReadPseudo(path string, buf []byte) ([]byte, error) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	defer func() { _ = syscall.Close(fd) }()
	n, err := syscall.Read(fd, buf)
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return buf[:n], nil
}
