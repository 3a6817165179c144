package engine

import (
	"errors"
	"syscall"
)

const canSendFile = true

func sysSendFile(socket, file int, offset int64, n int) (int, syscall.Errno) {
	for {
		sent, err := syscall.Sendfile(socket, file, &offset, n)
		var errno syscall.Errno
		if !errors.As(err, &errno) {
			return sent, 0
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}
