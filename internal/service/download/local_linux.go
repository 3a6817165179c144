package download

import (
	"os"

	"golang.org/x/sys/unix"
)

// localSystems are the kinds of file systems that tell of every change at once, and that answer
// without a network. bcachefs and ZFS have no name in the package unix.
var localSystems = map[int64]bool{
	unix.EXT4_SUPER_MAGIC: true, unix.XFS_SUPER_MAGIC: true, unix.BTRFS_SUPER_MAGIC: true, unix.F2FS_SUPER_MAGIC: true,
	unix.OVERLAYFS_SUPER_MAGIC: true, unix.TMPFS_MAGIC: true, unix.RAMFS_MAGIC: true,
	unix.SQUASHFS_MAGIC: true, unix.EROFS_SUPER_MAGIC_V1: true, unix.ISOFS_SUPER_MAGIC: true,
	0xca451a4e: true, 0x2fc12fc1: true,
}

// IsLocal reports whether f is on a disk or in the memory of this machine.
func IsLocal(f *os.File) bool {
	var st unix.Statfs_t
	return Control(f, func(fd int) error { return unix.Fstatfs(fd, &st) }) == nil && localSystems[int64(st.Type)]
}
