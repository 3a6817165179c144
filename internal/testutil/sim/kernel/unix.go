//go:build linux

package kernel

import (
	"errors"
	"slices"

	"golang.org/x/sys/unix"
)

// A unixSocket is a stream socket of the Unix domain. What it sends is at its peer at once.
type unixSocket struct {
	socket
	peer                *unixSocket
	in                  byteQueue
	readShut, writeShut bool
	backlog             int
	queue               []*unixSocket // of a listener
}

func (p *Process) socketPair(flags int, fds *[2]int32) unix.Errno {
	if len(p.fds)+len(fds) > p.fileLimit {
		return unix.EMFILE
	}
	s := initSocket(new(unixSocket), p.Host, unix.AF_UNIX, unix.SOCK_STREAM)
	for i, end := range []*unixSocket{s, s.newPeer()} {
		fd, _ := p.create(end, flags) // there is room
		fds[i] = int32(fd)
	}
	return 0
}

func (s *unixSocket) newPeer() *unixSocket {
	s.peer = initSocket(new(unixSocket), s.host, s.family, s.kind)
	s.peer.peer, s.peer.connected, s.connected = s, true, true
	return s.peer
}

// bind creates a real socket file, which programs expect to find, and to remove.
func (s *unixSocket) bind(at address) unix.Errno {
	var errno unix.Errno
	if isAbstract(at.path) {
		if s.host.listeners[at.path] != nil {
			return unix.EADDRINUSE
		}
	} else if errors.As(unix.Mknod(at.path, unix.S_IFSOCK|0o700, 0), &errno) {
		if errno == unix.EEXIST {
			return unix.EADDRINUSE
		}
		return errno
	}
	s.path, s.host.listeners[at.path] = at.path, s
	return 0
}

func isAbstract(path string) bool { return path == "" || path[0] == 0 }

func (s *unixSocket) listen(backlog int) unix.Errno {
	s.listening, s.backlog = true, backlog
	return 0
}

func (s *unixSocket) connect(to address) unix.Errno {
	l := s.host.listeners[to.path]
	switch {
	case !isAbstract(to.path) && unix.Access(to.path, unix.F_OK) != nil:
		return unix.ENOENT
	case l == nil || !l.listening:
		return unix.ECONNREFUSED
	case len(l.queue) > l.backlog:
		return unix.EAGAIN
	}
	l.queue = append(l.queue, s.newPeer())
	s.peerPath, s.peer.path = l.path, l.path
	l.notify(unix.EPOLLIN)
	return 0
}

func (s *unixSocket) accept() (socketFile, unix.Errno) {
	if len(s.queue) == 0 {
		return nil, unix.EAGAIN
	}
	first := s.queue[0]
	s.queue = s.queue[1:]
	return first, 0
}

func (s *unixSocket) send(p []byte, _ address) (int, unix.Errno) {
	switch {
	case s.peer == nil:
		return 0, unix.ENOTCONN
	case s.writeShut:
		return 0, unix.EPIPE
	case s.peer.in.size >= s.sendBuffer:
		return 0, unix.EAGAIN
	}
	n := min(len(p), s.sendBuffer-s.peer.in.size)
	if n > 0 {
		s.peer.in.push(slices.Clone(p[:n]))
		s.peer.notify(unix.EPOLLIN)
	}
	return n, 0
}

func (s *unixSocket) receive(p []byte, flags int) (int, address, unix.Errno) {
	switch {
	case s.in.size > 0:
		n := s.in.read(p, flags&unix.MSG_PEEK != 0)
		s.peer.notify(s.peer.poll() & unix.EPOLLOUT)
		return n, address{}, 0
	case s.err != 0 || s.readShut:
		return 0, address{}, s.takeError()
	}
	return 0, address{}, unix.EAGAIN
}

func (s *unixSocket) shutdown(read, write bool) unix.Errno {
	if s.peer == nil {
		return unix.ENOTCONN
	}
	s.readShut, s.writeShut = s.readShut || read, s.writeShut || write
	s.peer.readShut, s.peer.writeShut = s.writeShut, s.readShut
	s.notify(anyEvent)
	s.peer.notify(anyEvent)
	return 0
}

func (s *unixSocket) queues() (unread, unacknowledged, unsent int) {
	if s.peer == nil {
		return 0, 0, 0
	}
	return s.in.size, s.peer.in.size, 0
}

func (s *unixSocket) poll() uint32 {
	return flag[uint32](s.in.size > 0 || len(s.queue) > 0, unix.EPOLLIN) |
		flag[uint32](s.peer != nil && s.peer.in.size <= s.sendBuffer/4, unix.EPOLLOUT) |
		flag[uint32](s.readShut, unix.EPOLLIN|unix.EPOLLRDHUP) |
		flag[uint32](s.readShut && s.writeShut, unix.EPOLLHUP) |
		flag[uint32](s.err != 0, unix.EPOLLERR)
}

func (s *unixSocket) release() {
	if s.host.listeners[s.path] == s {
		delete(s.host.listeners, s.path)
	}
	for _, waiting := range s.queue {
		waiting.peer.err = unix.ECONNRESET
		waiting.release()
	}
	if s.in.size > 0 {
		s.peer.err, s.in = unix.ECONNRESET, byteQueue{}
	}
	_ = s.shutdown(true, true) // it may have no peer
}
