package udp

import "golang.org/x/sys/unix"

// Duplicate returns a second Socket for the same kernel socket, which stays open until both are closed. It must not run
// concurrently with [Socket.Rejoin].
func Duplicate(s *Socket) (*Socket, error) {
	fd, err := duplicateFD(s.FD())
	if err != nil {
		return nil, err
	}
	second, err := Inherit(fd)
	if err != nil {
		return nil, err
	}
	second.joinedOn, second.awaited = s.joinedOn, s.awaited
	second.scope.Store(s.scope.Load())
	second.AllowSubstitute()
	return second, nil
}

func duplicateFD(fd int) (int, error) { return unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0) }
