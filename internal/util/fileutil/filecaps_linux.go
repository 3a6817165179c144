package fileutil

import (
	"os"

	"golang.org/x/sys/unix"
)

// This file reads and copies the capabilities of a program's file, which setcap grants. Linux keeps them in an
// extended attribute, so a copy of the file's bytes lacks them. Other systems have none.

const attribute = "security.capability"

// HasCapabilities reports whether the file at path has any capability.
func HasCapabilities(path string) bool { return readCapabilities(path) != nil }

// CopyCapabilities copies the capabilities of the file from, if it has any, to the file to. That requires CAP_SETFCAP.
// A later write or change of owner removes the capabilities again.
func CopyCapabilities(from, to string) error {
	caps := readCapabilities(from)
	if caps == nil {
		return nil
	}
	return os.NewSyscallError("setxattr", unix.Setxattr(to, attribute, caps, 0))
}

func readCapabilities(path string) []byte {
	caps := make([]byte, 64) // struct vfs_ns_cap_data has 24 bytes
	n, err := unix.Getxattr(path, attribute, caps)
	if err != nil {
		return nil
	}
	return caps[:n]
}
