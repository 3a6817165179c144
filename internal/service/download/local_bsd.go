//go:build darwin || dragonfly || freebsd || openbsd

package download

import (
	"os"

	"golang.org/x/sys/unix"
)

// IsLocal reports whether f is on a disk or in the memory of this machine.
func IsLocal(f *os.File) bool {
	var st unix.Statfs_t
	return Control(f, func(fd int) error { return unix.Fstatfs(fd, &st) }) == nil && st.Flags&unix.MNT_LOCAL != 0
}
