//go:build linux

package kernel_test

import (
	"math"
	"unsafe"

	"golang.org/x/sys/unix"
)

func endingBehaviors() []behavior {
	return []behavior{
		{"a FIN follows the data", func(p *probe) {
			client, server := p.connection()
			p.must(p.send(client, "last"))
			p.close(client)
			p.await(server, rdhup)
			p.equal("state", p.state(server), unix.BPF_TCP_CLOSE_WAIT)
			p.equal("events", p.poll(server), in|out|rdhup)
			p.equal("SIOCINQ", p.ioctl(server, unix.SIOCINQ), 4)
			p.equal("tcpi_bytes_received", int(p.info(server).Bytes_received), 5)
			p.equal("read", p.read(server), "last")
			p.equal("second read", p.read(server), eof)
			p.equal("third read", p.read(server), eof)
			p.equal("getpeername", errorOf(unix.Getpeername(server)), nil)
		}},
		{"a half-closed connection carries the answer", func(p *probe) {
			client, server := p.connection()
			p.shutdown(client)
			p.awaitState(client, unix.BPF_TCP_FIN_WAIT2)
			p.equal("write", p.send(client, "x"), unix.EPIPE)
			p.equal("events", p.poll(client), out)
			p.equal("second shutdown", unix.Shutdown(client, unix.SHUT_WR), nil)
			p.deliver(server, client, "answer")
			p.shutdown(server)
			for _, fd := range []int{client, server} {
				p.awaitState(fd, unix.BPF_TCP_CLOSE)
				p.equal("events after both FINs", p.poll(fd), in|out|rdhup|hup)
				p.equal("getpeername", errorOf(unix.Getpeername(fd)), unix.ENOTCONN)
				p.equal("shutdown", unix.Shutdown(fd, unix.SHUT_WR), unix.ENOTCONN)
				p.equal("SIOCOUTQ", p.ioctl(fd, unix.SIOCOUTQ), 0)
			}
			p.equal("read", p.read(client), "answer")
			p.equal("second read", p.read(client), eof)
		}},
		{"shutdown for reading ends no connection", func(p *probe) {
			client, server := p.connection()
			p.must(unix.Shutdown(server, unix.SHUT_RD))
			p.equal("read", p.read(server), eof)
			p.deliver(client, server, "late")
			p.equal("read of later bytes", p.read(server), "late")
			p.equal("the peer's events", p.poll(client), out)
		}},
		{"close with unread data resets", func(p *probe) {
			client, server := p.connection()
			p.deliver(client, server, "unread")
			p.close(server)
			p.awaitReset(client)
			p.equal("events", p.poll(client), in|out|rdhup|hup|failed)
			p.equal("read", p.read(client), unix.ECONNRESET)
			p.equal("second read", p.read(client), eof)
		}},
		{"close with an unread FIN does not reset", func(p *probe) {
			client, server := p.connection()
			p.shutdown(client)
			p.await(server, rdhup)
			p.close(server)
			p.awaitState(client, unix.BPF_TCP_CLOSE)
			p.equal("SO_ERROR", p.takeError(client), nil)
		}},
		{"data before a reset can be read", func(p *probe) {
			client, server := p.connection()
			p.deliver(client, server, "before")
			p.reset(client, server)
			p.equal("read", p.read(server), "before")
			p.equal("second read", p.read(server), unix.ECONNRESET)
			p.equal("third read", p.read(server), eof)
		}},
		{"a write consumes the reset", func(p *probe) {
			client, server := p.connection()
			p.deliver(client, server, "before")
			p.reset(client, server)
			p.equal("write", p.send(server, "x"), unix.ECONNRESET)
			p.equal("second write", p.send(server, "x"), unix.EPIPE)
			p.equal("read", p.read(server), "before")
			p.equal("second read", p.read(server), eof)
		}},
		{"SO_ERROR consumes the reset", func(p *probe) {
			client, server := p.connection()
			p.reset(client, server)
			p.equal("SO_ERROR", p.takeError(server), unix.ECONNRESET)
			p.equal("events", p.poll(server), in|out|rdhup|hup)
			p.equal("read", p.read(server), eof)
			p.equal("write", p.send(server, "x"), unix.EPIPE)
		}},
		{"a reset after a FIN is EPIPE", func(p *probe) {
			client, server := p.connection()
			p.shutdown(client)
			p.await(server, rdhup)
			p.reset(client, server)
			p.equal("read", p.read(server), eof)
			p.equal("SO_ERROR", p.takeError(server), unix.EPIPE)
		}},
		{"a reset after the own FIN is ECONNRESET", func(p *probe) {
			client, server := p.connection()
			p.shutdown(client)
			p.awaitState(client, unix.BPF_TCP_FIN_WAIT2)
			p.reset(server, client)
			p.equal("read", p.read(client), unix.ECONNRESET)
		}},
		{"the first write to a closed peer succeeds", func(p *probe) {
			client, server := p.connection()
			p.close(server)
			p.await(client, rdhup)
			p.equal("write", p.send(client, "lost"), nil)
			p.awaitReset(client)
			p.equal("SIOCOUTQ", p.ioctl(client, unix.SIOCOUTQ), 4)
			p.equal("read", p.read(client), eof)
			p.equal("second write", p.send(client, "x"), unix.EPIPE)
		}},
		{"a closed socket delivers its data", func(p *probe) {
			client, server := p.connection()
			sent := p.fill(client)
			p.close(client)
			received, err := p.drain(server, math.MaxInt)
			p.equal("end", err, nil)
			p.equal("bytes", received, sent)
		}},
		{"input for a closed socket destroys its unsent data", func(p *probe) {
			client, server := p.connection()
			sent := p.fill(client)
			p.close(client)
			p.must(p.send(server, "late"))
			p.awaitReset(server)
			received, err := p.drain(server, math.MaxInt)
			p.equal("end", err, unix.ECONNRESET)
			p.equal("a part has arrived", 0 < received && received < sent, true)
		}},
		{"SO_LINGER 0 destroys unsent data", func(p *probe) {
			client, server := p.connection()
			sent := p.fill(client)
			p.shutdown(client)
			p.reset(client, server)
			received, err := p.drain(server, math.MaxInt)
			p.equal("end", err, unix.ECONNRESET)
			p.equal("a part has arrived", 0 < received && received < sent, true)
		}},
		{"only SO_PEERNAME knows the peer after a reset", func(p *probe) {
			client, server := p.connection()
			port, own := p.address(client).Port, p.address(server).Port
			p.reset(client, server)
			p.equal("getpeername", errorOf(unix.Getpeername(server)), unix.ENOTCONN)
			p.equal("own port", p.address(server).Port, own)
			p.equal("SO_PEERNAME", peerPort(server, unix.SizeofSockaddrInet4), port)
			p.equal("SO_PEERNAME with a longer buffer", peerPort(server, unix.SizeofSockaddrInet6), unix.EINVAL)
		}},
		{"only the last descriptor closes a socket", func(p *probe) {
			client, server := p.connection()
			duplicate := p.own(unix.FcntlInt(uintptr(client), unix.F_DUPFD_CLOEXEC, 0))
			p.close(client)
			p.deliver(duplicate, server, "still")
			p.equal("events", p.poll(server), in|out)
			p.close(duplicate)
			p.await(server, rdhup)
		}},
	}
}

// peerPort returns the port in SO_PEERNAME, or an errno.
func peerPort(fd int, size uint32) any {
	var address [unix.SizeofSockaddrInet6]byte
	_, _, errno := unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_PEERNAME,
		uintptr(unsafe.Pointer(&address)), uintptr(unsafe.Pointer(&size)), 0)
	if errno != 0 {
		return errno
	}
	return int(address[2])<<8 | int(address[3])
}
