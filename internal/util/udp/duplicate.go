package udp

import "golang.org/x/sys/unix"

// Duplicate returns a second Socket for the same kernel socket, which stays open until both are closed.
func Duplicate(s *Socket) (*Socket, error) {
	fd, err := unix.FcntlInt(uintptr(s.FD()), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return Inherit(fd)
}
