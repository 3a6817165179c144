package unixsock

import (
	"errors"
	"syscall"
)

// A Fault is a reason why no server can be reached at a path. It matches ECONNREFUSED with [errors.Is], because callers
// treat it alike: the server has seen nothing, and stays unreachable until somebody acts.
type Fault struct{ Reason, Remedy string }

func (f *Fault) Error() string { return f.Reason }

// Unwrap returns ECONNREFUSED.
func (f *Fault) Unwrap() error { return syscall.ECONNREFUSED }

// The errors that [ConnectError] and [Inspect] return.
var (
	ErrMissing = &Fault{
		"its socket file does not exist",
		"start the backend, or correct the path (a container has its own files, and the systemd unit its own /tmp)",
	}
	ErrDenied = &Fault{
		"permission to connect to its socket is denied",
		"let the gateway's user write to the socket and enter its directories (the systemd unit hides /home and /run/user)",
	}
	ErrNotStream  = &Fault{"its path is not a stream socket", "correct the path"}
	ErrNoAbstract = &Fault{"only Linux has abstract sockets", "use a socket file"}
	ErrQueueFull  = errors.New("its listen queue is full")
)

// ConnectError translates the result of connect(2) on a non-blocking Unix socket. The error numbers are not wrapped,
// because they mean something else for TCP: EAGAIN is a lack of ports there.
func ConnectError(err error) error {
	if fault := faultOf(err); fault != nil {
		return fault
	}
	if errors.Is(err, syscall.EAGAIN) {
		return ErrQueueFull
	}
	return err
}

func faultOf(err error) *Fault {
	switch {
	case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ENOTDIR):
		return ErrMissing
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		return ErrDenied
	case errors.Is(err, syscall.ENOTSOCK), errors.Is(err, syscall.EPROTOTYPE):
		return ErrNotStream
	}
	return nil
}
