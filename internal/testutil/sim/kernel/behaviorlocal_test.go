//go:build linux

package kernel_test

import (
	"strings"

	"golang.org/x/sys/unix"
)

// localBehaviors are those of socket pairs and of UDP.
func localBehaviors() []behavior {
	return []behavior{
		{"a socket pair half-closes and closes at once", func(p *probe) {
			a, b := p.socketPair()
			p.must(p.send(a, "last"))
			p.shutdown(a)
			p.equal("events", p.poll(b), in|out|rdhup)
			p.equal("write the other way", p.send(b, "answer"), nil)
			p.equal("answer", p.read(a), "answer")
			p.close(a)
			p.equal("events after the close", p.poll(b), in|out|rdhup|hup)
			p.equal("write", p.send(b, "x"), unix.EPIPE)
			p.equal("read", p.read(b), "last")
			p.equal("second read", p.read(b), eof)
			p.equal("getpeername", errorOf(unix.Getpeername(b)), nil)
		}},
		{"a socket pair that closes with unread data resets", func(p *probe) {
			a, b := p.socketPair()
			p.must(p.send(a, "unread"))
			p.must(p.send(b, "before"))
			p.close(b)
			p.equal("events", p.poll(a), in|out|rdhup|hup|failed)
			p.equal("SIOCOUTQ", p.ioctl(a, unix.SIOCOUTQ), 0)
			p.equal("write", p.send(a, "x"), unix.EPIPE)
			p.equal("read", p.read(a), "before")
			p.equal("second read", p.read(a), unix.ECONNRESET)
			p.equal("third read", p.read(a), eof)
		}},
		{"a socket pair ignores SO_LINGER", func(p *probe) {
			a, b := p.socketPair()
			p.must(unix.SetsockoptLinger(a, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}))
			p.close(a)
			p.equal("read", p.read(b), eof)
		}},
		{"a socket pair counts what its peer has not read", func(p *probe) {
			a, b := p.socketPair()
			sent := p.writeAll(a)
			epoll := p.epoll(a, out|edge)
			p.equal("event", p.take(epoll), none)
			p.equal("SIOCOUTQ covers the bytes", p.ioctl(a, unix.SIOCOUTQ) >= sent, true)
			p.drain(b, sent)
			p.equal("event of room", p.take(epoll), out)
			p.equal("SIOCOUTQ", p.ioctl(a, unix.SIOCOUTQ), 0)
		}},
		{"a socket pair is not TCP", func(p *probe) {
			a, _ := p.socketPair()
			p.equal("TCP_NODELAY", unix.SetsockoptInt(a, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1), unix.EOPNOTSUPP)
			p.equal("TCP_INFO", errorOf(unix.GetsockoptTCPInfo(a, unix.IPPROTO_TCP, unix.TCP_INFO)), unix.EOPNOTSUPP)
		}},
		{"a socket pair has no SIOCOUTQNSD", func(p *probe) {
			a, _ := p.socketPair()
			p.equal("SIOCOUTQNSD fails", errorOf(unix.IoctlGetInt(a, unix.SIOCOUTQNSD)) != nil, true)
		}},
		{"datagrams keep their bounds, and are truncated", func(p *probe) {
			receiver := p.bound(unix.SOCK_DGRAM)
			sender := p.udpTo(receiver)
			for _, text := range []string{"first", "", "third"} {
				p.must(errorOf(unix.Write(sender, []byte(text))))
				p.await(receiver, in)
				buffer := make([]byte, 3)
				n, _, flags, from, err := unix.Recvmsg(receiver, buffer, nil, 0)
				p.must(err)
				p.equal("datagram", string(buffer[:n]), text[:min(3, len(text))])
				p.equal("MSG_TRUNC", flags&unix.MSG_TRUNC != 0, text != "")
				p.equal("the sender's port", from.(*unix.SockaddrInet4).Port, p.address(sender).Port)
				p.equal("the rest", p.read(receiver), unix.EAGAIN)
			}
			p.equal("a datagram that is too long", p.send(sender, strings.Repeat("x", 65508)), unix.EMSGSIZE)
		}},
		{"only a connected UDP socket hears a refusal", func(p *probe) {
			deaf := p.udpTo(p.bound(unix.SOCK_DGRAM)) // it takes datagrams from its peer only
			connected, unconnected := p.udpTo(deaf), p.bound(unix.SOCK_DGRAM)
			p.must(unix.Sendto(unconnected, []byte("x"), 0, p.address(deaf)))
			p.must(p.send(connected, "x"))
			p.await(connected, failed)
			p.equal("events", p.poll(connected), out|failed)
			p.equal("read", p.read(connected), unix.ECONNREFUSED)
			p.must(p.send(connected, "x"))
			p.await(connected, failed)
			p.equal("write", p.send(connected, "x"), unix.ECONNREFUSED)
			p.equal("second read", p.read(connected), unix.EAGAIN)
			p.equal("events without a connection", p.poll(unconnected), out)
		}},
		{"a full UDP socket drops datagrams, also empty ones", func(p *probe) {
			const sent = 200
			receiver := p.bound(unix.SOCK_DGRAM)
			p.set(receiver, unix.SOL_SOCKET, unix.SO_RCVBUF, 8192)
			sender := p.udpTo(receiver)
			for range sent {
				p.must(errorOf(unix.Write(sender, nil)))
			}
			p.await(receiver, in)
			pause()
			received := 0
			for p.read(receiver) != unix.EAGAIN {
				received++
			}
			p.equal("some are lost", received < sent, true)
		}},
	}
}

// udpTo returns a UDP socket that is connected to the address of another.
func (p *probe) udpTo(target int) int {
	fd := p.socket(unix.SOCK_DGRAM)
	p.must(unix.Connect(fd, p.address(target)))
	return fd
}
