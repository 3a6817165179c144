//go:build unix

package session

import "syscall"

// WasReset reports whether the peer has reset the connection, which a read does not show after a FIN. It clears the
// socket's error, so it returns true only once.
func (s *Stream) WasReset() bool {
	var errno int
	_ = s.t.Control(func(fd int) (err error) {
		errno, err = syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_ERROR)
		return err
	})
	return errno > 0
}
