//go:build !linux

package accept

import (
	"errors"

	"github.com/kzfast/kzfast/internal/session"
)

// Pace says that this kernel cannot pace a socket.
func Pace(int64) func(fd int) error {
	return func(int) error { return errors.New("tcp.maximum.outbound.rate: sockets are paced on Linux only") }
}

// Unpace reports true, because no socket has a send rate limit.
func Unpace(session.Transport, int64) bool { return true }
