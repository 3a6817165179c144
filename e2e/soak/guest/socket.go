//go:build linux

package main

import (
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// patience bounds each wait, in the guest's time.
const patience = time.Minute

// A socket is a non-blocking TCP socket whose methods sleep and try again. No poller watches it, which saves kernel
// memory and spares the gateway a wakeup for each write. Sleeping is free, as the guest's clock skips idle time.
type socket int

// clientsPerSource stays below half of the ephemeral ports, beyond which older kernels are slow.
const clientsPerSource = 10_000

// sourceOf returns the address from which the client with that number connects.
func sourceOf(number int) [4]byte {
	n := number / clientsPerSource
	return [4]byte{127, 1, byte(n / 250), byte(1 + n%250)}
}

func newSocket() (socket, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	return socket(fd), os.NewSyscallError("socket", err)
}

// connect starts a connection to the gateway.
func connect(from [4]byte) (socket, error) {
	s, err := newSocket()
	if err != nil {
		return s, err
	}
	fd := int(s)
	if err = errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1), unix.Bind(fd, &unix.SockaddrInet4{Addr: from})); err != nil {
		return s, err
	}
	if err = unix.Connect(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: frontPort}); errors.Is(err, unix.EINPROGRESS) {
		return s, nil
	}
	return s, os.NewSyscallError("connect", err)
}

func (s socket) Read(p []byte) (int, error) {
	n, err := s.retry(unix.Read, p)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (s socket) Write(p []byte) (int, error) { return s.retry(unix.Write, p) }

func (s socket) Close() error { return unix.Close(int(s)) }

func (s socket) retry(call func(int, []byte) (int, error), p []byte) (int, error) {
	for waited := time.Duration(0); waited < patience; {
		n, err := call(int(s), p)
		if err == nil || !errors.Is(err, unix.EAGAIN) {
			return max(n, 0), err
		}
		pause := max(2*time.Millisecond, waited/8)
		sleep(pause)
		waited += pause
	}
	return 0, os.ErrDeadlineExceeded
}

// sleep blocks the thread in the kernel. Go's timers would wake it through another thread, of lower priority.
func sleep(d time.Duration) {
	left := unix.NsecToTimespec(int64(d))
	for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
		err = unix.Nanosleep(&left, &left)
	}
}
