package filecaps

import (
	"os"

	"golang.org/x/sys/unix"
)

const attribute = "security.capability"

// Has reports whether the file at path has any capability.
func Has(path string) bool { return read(path) != nil }

// Copy copies the capabilities of the file from, if it has any, to the file to. That requires CAP_SETFCAP. A later
// write or change of owner removes the capabilities again.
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
