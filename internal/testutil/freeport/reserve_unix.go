//go:build unix

package freeport

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// reservations is a file that all test processes of a user share. It is nil if it cannot be opened. It is opened at the
// start, so that tests which count open files see no change.
var reservations, _ = os.OpenFile(filepath.Join(os.TempDir(), "kzfast-ports-"+strconv.Itoa(os.Getuid())), os.O_RDWR|os.O_CREATE, 0o600)

// reserve locks the port's byte of that file until this process ends. It reports false if another process has the lock,
// and may be about to listen at the port.
func reserve(port int) bool {
	if reservations == nil {
		return true
	}
	err := syscall.FcntlFlock(reservations.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK, Start: int64(port), Len: 1})
	return !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EACCES)
}
