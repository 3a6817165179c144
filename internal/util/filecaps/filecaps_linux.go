package filecaps

import (
	"os"

	"golang.org/x/sys/unix"
)

const attribute = "security.capability"

// Has reports whether the file at path has any capability.
func Has(path string) bool { return read(path) != nil }

// Copy gives the file to the capabilities of the file from, if that has any. It needs CAP_SETFCAP then. A later write or
// change of owner removes them again.
func Copy(from, to string) error {
	caps := read(from)
	if caps == nil {
		return nil
	}
	return os.NewSyscallError("setxattr", unix.Setxattr(to, attribute, caps, 0))
}

func read(path string) []byte {
	caps := make([]byte, 64) // struct vfs_ns_cap_data has 24 bytes
	n, err := unix.Getxattr(path, attribute, caps)
	if err != nil {
		return nil
	}
	return caps[:n]
}
