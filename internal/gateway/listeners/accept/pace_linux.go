package accept

import (
	"math"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/session"
)

// Pace makes the kernel send no more than rate bytes per second on a socket.
func Pace(rate int64) func(fd int) error {
	return func(fd int) error {
		return unix.SetsockoptUint64(fd, unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE, uint64(rate))
	}
}

// Unpace removes the send rate limit from the socket of t, unless that is nextRate bytes per second. It reports false
// and keeps another limit while t has unsent data, which would otherwise leave at full speed.
func Unpace(t session.Transport, nextRate int64) bool {
	var rate uint64
	err := t.Control(func(fd int) (err error) {
		rate, err = unix.GetsockoptUint64(fd, unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE)
		return err
	})
	if err != nil || rate == uint64(nextRate) || rate >= math.MaxUint32 { // A 32-bit kernel reports the latter for no limit.
		return true
	}
	if _, isBehind := t.Backlog(); isBehind {
		return false
	}
	_ = t.Control(Pace(Unpaced)) // The socket has just shown that it has this option.
	return true
}
