//go:build darwin || dragonfly || freebsd || openbsd

package engine

import "syscall"

// canSendFile is false because the BSDs have no cheap way to tell that a file is in the page cache.
const canSendFile = false

func sysSendFile(int, int, int64, int) (int, syscall.Errno) { return 0, syscall.ENOSYS }
