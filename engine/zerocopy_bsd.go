//go:build darwin || dragonfly || freebsd || openbsd

package engine

import "syscall"

// hasZeroCopy is false because the BSDs have no splice, and no cheap way to tell that a file is in the page cache.
const hasZeroCopy = false

func sysSendMore(fd int, p []byte) (int, syscall.Errno)     { return sysSend(fd, p) }
func sysSendFile(int, int, int64, int) (int, syscall.Errno) { return 0, syscall.ENOSYS }
func sysVmsplice(int, []byte) int                           { return 0 }
func sysSplice(int, int, int) (int, syscall.Errno)          { return 0, syscall.ENOSYS }
func sysSplicePipe(int) (r, w int, ok bool)                 { return 0, 0, false }
func sysResizePipe(int, int) error                          { return syscall.ENOSYS }
func sysPeerWindow(int) int                                 { return 0 }
func sysSendRoom(int) (sendRoom, syscall.Errno)             { return sendRoom{}, syscall.ENOSYS }

func sysHasSendRoom(int, int) bool { return false }
