//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"errors"
	"fmt"
	"os"
)

// Reasons that [Handler.Closed] and the methods of Conn and Engine give. For a conn
// that the kernel ended it is the errno (ECONNRESET, EPIPE, ETIMEDOUT).
var (
	ErrSlowConsumer = errors.New("engine: slow consumer: queued bytes above the limit")
	ErrMaxPending   = errors.New("engine: queued bytes of all conns above MaxPending")
	ErrSendTimeout  = errors.New("engine: send timeout: the peer has stopped reading")
	ErrDialTimeout  = fmt.Errorf("engine: dial timed out: %w", dialTimeout{os.ErrDeadlineExceeded})
	ErrStopped      = errors.New("engine: stopped")
	ErrClosed       = errors.New("engine: conn is closed")
	ErrFileLimit    = errors.New("engine: fd above the hard RLIMIT_NOFILE at start")
)

// A dialTimeout lets packages that cannot import this one tell a connect timeout from a late response.
type dialTimeout struct{ error }

func (d dialTimeout) Unwrap() error { return d.error }

// NotConnected marks the error of a connection that was never established.
func (dialTimeout) NotConnected() {}

// A PanicError is what [Handler.Closed] gets when a handler of that conn panicked.
type PanicError struct {
	Value any    // what was given to panic
	Stack []byte // the panicking goroutine's stack
}

func (e *PanicError) Error() string { return fmt.Sprintf("engine: handler panicked: %v", e.Value) }
