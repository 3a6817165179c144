//go:build !linux

package accept

import "errors"

// Pace says that this kernel cannot pace a socket.
func Pace(int64) func(fd int) error {
	return func(int) error { return errors.New("tcp.maximum.outbound.rate: sockets are paced on Linux only") }
}
