//go:build linux

package kernel

import "golang.org/x/sys/unix"

// bind also respects accepted connections, which the host's table of bound sockets leaves out to keep its lookups short.
func (s *tcpSocket) bind(at address) unix.Errno {
	if at.Port() != 0 {
		for f, c := range s.host.conns {
			isShared := s.reuseAddr && c.reuseAddr || s.reusePort && c.reusePort
			if c.passive && f.local.Port() == at.Port() && s.covers(at.Addr(), f.local.Addr()) && !isShared {
				return unix.EADDRINUSE
			}
		}
	}
	return s.socket.bind(at)
}

func (s *tcpSocket) listen(backlog int) unix.Errno {
	switch {
	case s.remote.IsValid():
		return unix.EINVAL
	case s.bindIfUnbound() != 0 || !s.listening && s.host.conflicts(&s.socket, s.local):
		return unix.EADDRINUSE
	}
	s.phase, s.listening, s.backlog = listening, true, backlog
	return 0
}

func (s *tcpSocket) accept() (socketFile, unix.Errno) {
	switch {
	case !s.listening:
		return nil, unix.EINVAL
	case len(s.queue) == 0:
		return nil, unix.EAGAIN
	}
	first := s.queue[0]
	s.queue[0], s.queue = nil, s.queue[1:]
	return first, 0
}

// isQueueFull reports whether a listener drops SYNs and the last packets of handshakes. As in Linux, the queue holds backlog+1.
func (s *tcpSocket) isQueueFull() bool { return len(s.queue) > s.backlog }

func (s *tcpSocket) closeListener() {
	for _, waiting := range s.queue {
		if waiting.connected {
			waiting.abort(0)
		}
	}
	s.listening, s.queue = false, nil
	s.end(0)
}

// onSYN makes a listener begin a handshake.
func (s *tcpSocket) onSYN(f flow) {
	if s.isQueueFull() {
		return
	}
	child := newTCPSocket(s.host, s.family)
	child.options, child.listener, child.received, child.reported = s.options, s, 1, true
	child.passive = true
	child.beginHandshake(f, synReceived)
}

func (s *tcpSocket) beginHandshake(f flow, phase tcpState) {
	s.local, s.remote, s.phase = f.local, f.remote, phase
	s.sent, s.highestSent, s.written = 1, 1, 1
	s.host.conns[f] = s
	s.stalledSince = s.clock().now()
	s.sendSYN()
	s.clock().set(&s.retransmit, s.timeout())
}

func (s *tcpSocket) sendSYN() {
	s.lastDataSent = s.clock().now()
	s.emit(segment{flags: flagSYN})
}

// onHandshakeSegment handles a segment before the connection is established, and reports whether it is established now.
func (s *tcpSocket) onHandshakeSegment(g *segment) bool {
	switch {
	case s.phase == synSent && g.flags&flagSYN != 0:
		s.received, s.receiveEdge = 1, 1
	case s.phase == synSent:
		return false
	case !s.listener.listening:
		s.abort(0)
		return false
	case g.flags&flagSYN != 0:
		s.sendSYN()
		return false
	case s.listener.isQueueFull():
		return false
	default:
		s.listener.queue = append(s.listener.queue, s)
		s.listener.notify(unix.EPOLLIN)
		s.listener = nil
	}
	now := s.clock().now()
	s.phase, s.connected = established, true
	s.rtt, s.lastDataSent, s.lastDataReceived, s.lastAckReceived = 2*g.delay, now, now, now
	s.startKeepAlive()
	s.notify(anyEvent)
	return true
}
