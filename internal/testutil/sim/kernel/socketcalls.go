//go:build linux

package kernel

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// socketCall decodes the arguments of a call on a socket.
func (p *Process) socketCall(f socketFile, c *call) (int, unix.Errno) {
	s := f.common()
	switch c.trap {
	case unix.SYS_RECVFROM:
		n, from, errno := f.receive(c.bytes(1), c.messageFlags())
		s.storeSender(from, c.pointers[4], (*uint32)(c.pointers[5]))
		return min(n, c.number(2)), errno
	case unix.SYS_RECVMSG:
		return receiveMessage(f, (*unix.Msghdr)(c.pointers[1]), c.messageFlags())
	case unix.SYS_SENDTO:
		return f.send(c.bytes(1), parseAddress(c.bytes(4)))
	case unix.SYS_SENDMSG:
		m := (*unix.Msghdr)(c.pointers[1])
		return f.send(gather(unsafe.Slice(m.Iov, m.Iovlen)), parseAddress(unsafe.Slice(m.Name, m.Namelen)))
	case unix.SYS_SENDFILE:
		return p.sendFile(f, c.number(1), (*int64)(c.pointers[2]), c.number(3))
	case unix.SYS_BIND:
		return 0, f.bind(parseAddress(c.bytes(1)))
	case unix.SYS_CONNECT:
		return 0, connect(f, parseAddress(c.bytes(1)))
	case unix.SYS_LISTEN:
		return 0, f.listen(min(c.number(1), s.host.MaxBacklog))
	case unix.SYS_ACCEPT4:
		return p.accept(f, c)
	case unix.SYS_SHUTDOWN:
		return 0, f.shutdown(c.number(1) != unix.SHUT_WR, c.number(1) != unix.SHUT_RD)
	case unix.SYS_GETSOCKNAME:
		address{s.local, s.path}.store(s.family, c.pointers[1], (*uint32)(c.pointers[2]))
	case unix.SYS_GETPEERNAME:
		if !s.connected {
			return 0, unix.ENOTCONN
		}
		address{s.remote, s.peerPath}.store(s.family, c.pointers[1], (*uint32)(c.pointers[2]))
	case unix.SYS_SETSOCKOPT:
		return 0, s.setOption(option{c.number(1), c.number(2)}, c.bytes(3))
	case unix.SYS_GETSOCKOPT:
		return 0, s.getOption(option{c.number(1), c.number(2)}, c.pointers[3], (*uint32)(c.pointers[4]))
	case unix.SYS_IOCTL:
		return 0, ioctl(f, c.args[1], (*int32)(c.pointers[2]))
	default:
		unsupported("system call %d on a socket", c.trap)
	}
	return 0, 0
}

// messageFlags returns the MSG_ flags of a call, or 0 if it has none.
func (c *call) messageFlags() int {
	switch c.trap {
	case unix.SYS_RECVFROM, unix.SYS_SENDTO:
		return c.number(3)
	case unix.SYS_RECVMSG, unix.SYS_SENDMSG:
		return c.number(2)
	}
	return 0
}

func (s *socket) storeSender(from address, buffer unsafe.Pointer, size *uint32) {
	if s.kind != unix.SOCK_STREAM {
		from.store(s.family, buffer, size)
	} else if size != nil {
		*size = 0
	}
}

func receiveMessage(f socketFile, m *unix.Msghdr, flags int) (int, unix.Errno) {
	if m.Iovlen != 1 {
		unsupported("recvmsg into %d buffers", int(m.Iovlen))
	}
	buffer := unsafe.Slice(m.Iov.Base, m.Iov.Len)
	n, from, errno := f.receive(buffer, flags)
	f.common().storeSender(from, unsafe.Pointer(m.Name), &m.Namelen)
	m.Controllen, m.Flags = 0, int32(flag(n > len(buffer), unix.MSG_TRUNC))
	return min(n, len(buffer)), errno
}

func connect(f socketFile, to address) unix.Errno {
	s, errno := f.common(), f.connect(to)
	if errno != unix.EINPROGRESS || s.nonblocking {
		return errno
	}
	for !s.connected && s.err == 0 {
		s.await()
	}
	return s.takeError()
}

func (p *Process) accept(listener socketFile, c *call) (int, unix.Errno) {
	if p.isFull() {
		return 0, unix.EMFILE // and the connection stays in the queue
	}
	f, errno := listener.accept()
	if errno != 0 {
		return 0, errno
	}
	s := f.common()
	address{s.remote, s.peerPath}.store(s.family, c.pointers[1], (*uint32)(c.pointers[2]))
	return p.create(f, c.number(3))
}

// sendFile copies from a real file. Without an offset it refuses, and package net copies by itself.
func (p *Process) sendFile(to socketFile, from int, offset *int64, count int) (int, unix.Errno) {
	if _, ok := p.fds[from].file.(*realFile); !ok || offset == nil {
		return 0, unix.EINVAL
	}
	buffer := make([]byte, min(count, to.common().sendBuffer))
	n, err := unix.Pread(from, buffer, *offset)
	if err != nil {
		return 0, unix.EIO
	}
	n, errno := to.write(buffer[:n])
	*offset += int64(n)
	return n, errno
}

func ioctl(f socketFile, request uintptr, result *int32) unix.Errno {
	unread, unacknowledged, unsent := f.queues()
	_, isTCP := f.(*tcpSocket)
	switch {
	case request == unix.SIOCINQ:
		*result = int32(unread)
	case request == unix.SIOCOUTQ:
		*result = int32(unacknowledged)
	case request == unix.SIOCOUTQNSD && isTCP:
		*result = int32(unsent)
	default:
		return unix.ENOTTY
	}
	return 0
}
