//go:build unix

package session

import "syscall"

// WasReset reports whether the peer has reset the connection. It checks the socket's error, because a read does not
// report a reset that follows a FIN. That clears the error, so WasReset returns true only once.
func (s *Stream) WasReset() bool {
	var errno int
	_ = s.t.Control(func(fd int) (err error) {
		errno, err = syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_ERROR)
		return err
	})
	return errno > 0
}
