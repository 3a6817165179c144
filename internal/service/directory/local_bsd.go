//go:build darwin || dragonfly || freebsd || openbsd

package directory

import (
	"os"

	"golang.org/x/sys/unix"
)

// isLocal reports whether f is on a disk or in the memory of this machine.
func isLocal(f *os.File) bool {
	var st unix.Statfs_t
	return inspect(f, func(fd int) error { return unix.Fstatfs(fd, &st) }) == nil && st.Flags&unix.MNT_LOCAL != 0
}
