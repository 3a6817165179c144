//go:build linux

package kernel_test

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

func epollBehaviors() []behavior {
	return []behavior{
		{"each arrival is one edge", func(p *probe) {
			client, server := p.connection()
			epoll := p.epoll(server, in|out|rdhup|edge)
			p.equal("event of the registration", p.take(epoll), out)
			p.equal("next event", p.take(epoll), none)
			for range 2 {
				p.must(p.send(client, "x"))
				p.equal("event of an arrival", p.next(epoll), in|out)
				p.equal("next event", p.take(epoll), none)
			}
		}},
		{"a level is reported while it holds", func(p *probe) {
			client, server := p.connection()
			epoll := p.epoll(server, in)
			p.deliver(client, server, "x")
			p.equal("event", p.next(epoll), in)
			p.equal("next event", p.take(epoll), in)
			p.read(server)
			p.equal("event after the read", p.take(epoll), none)
		}},
		{"an edge is dropped if its condition has passed", func(p *probe) {
			client, server := p.connection()
			epoll := p.epoll(server, in|edge)
			p.deliver(client, server, "x")
			p.read(server)
			p.equal("event", p.take(epoll), none)
		}},
		{"EPOLL_CTL_MOD rearms an edge", func(p *probe) {
			client, server := p.connection()
			p.deliver(client, server, "x")
			epoll := p.epoll(server, in|edge)
			p.equal("event", p.take(epoll), in)
			p.equal("next event", p.take(epoll), none)
			p.must(control(epoll, unix.EPOLL_CTL_MOD, server, in|edge))
			p.equal("event after MOD", p.take(epoll), in)
		}},
		{"room is an edge only after a full buffer", func(p *probe) {
			client, server := p.connection()
			epoll := p.epoll(client, out|edge)
			p.take(epoll)
			p.deliver(client, server, "x")
			p.eventually("the acknowledgment", func() bool { return p.ioctl(client, unix.SIOCOUTQ) == 0 })
			p.equal("event of an acknowledgment", p.take(epoll), none)
			sent := p.fill(client)
			p.take(epoll)
			p.drain(server, sent+1)
			p.equal("event of room", p.next(epoll), out)
		}},
		{"a FIN is RDHUP, and both FINs are HUP", func(p *probe) {
			client, server := p.connection()
			epoll := p.epoll(server, in|rdhup|edge)
			p.shutdown(client)
			p.equal("event of the FIN", p.next(epoll), in|rdhup)
			p.shutdown(server)
			p.equal("event of the own FIN", p.next(epoll), in|rdhup|hup)
		}},
		{"the acknowledgment of a FIN is an edge", func(p *probe) {
			client, server := p.connection()
			p.fill(client)
			p.shutdown(client)
			epoll := p.epoll(client, out|edge)
			p.equal("event of the registration", p.take(epoll), out)
			p.drain(server, 1<<30)
			p.awaitState(client, unix.BPF_TCP_FIN_WAIT2)
			p.equal("event", p.take(epoll), out)
		}},
		{"ERR and HUP need no interest", func(p *probe) {
			client, server := p.connection()
			epoll := p.epoll(server, edge)
			p.reset(client, server)
			p.equal("event", p.take(epoll), failed|hup)
			p.equal("next event", p.take(epoll), none)
		}},
		{"each queued connection is an edge", func(p *probe) {
			listener := p.listen(2)
			epoll := p.epoll(listener, in|edge)
			for range 2 {
				p.dial(listener)
				p.equal("event", p.next(epoll), in)
				p.equal("next event", p.take(epoll), none)
			}
		}},
		{"a registration lasts until the last descriptor closes", func(p *probe) {
			client, _ := p.connection()
			epoll := p.epoll(client, out)
			duplicate := p.own(unix.FcntlInt(uintptr(client), unix.F_DUPFD_CLOEXEC, 0))
			p.close(client)
			p.equal("descriptor in the event", int(p.epollWait(epoll, 0).Fd), client)
			p.equal("DEL of the duplicate", control(epoll, unix.EPOLL_CTL_DEL, duplicate, none), unix.ENOENT)
			p.close(duplicate)
			p.equal("event after the last close", p.take(epoll), none)
		}},
		{"epoll_ctl checks the registration", func(p *probe) {
			client, server := p.connection()
			epoll := p.epoll(client, out)
			p.equal("second ADD", control(epoll, unix.EPOLL_CTL_ADD, client, in), unix.EEXIST)
			p.equal("MOD of another socket", control(epoll, unix.EPOLL_CTL_MOD, server, in), unix.ENOENT)
			p.equal("DEL", control(epoll, unix.EPOLL_CTL_DEL, client, none), nil)
			p.equal("event after DEL", p.take(epoll), none)
		}},
		{"events pass through nested instances", func(p *probe) {
			source := p.eventFD()
			poller := p.epoll(source, in|edge)
			gate := p.epoll(poller, in)
			outer := p.epoll(gate, in|edge)
			for range 2 {
				p.signal(source)
				p.equal("outer event", p.take(outer), in)
				p.equal("inner event", p.take(poller), in)
				p.equal("events of the inner instance", p.poll(poller), none)
				p.equal("next outer event", p.take(outer), none)
			}
			p.must(control(gate, unix.EPOLL_CTL_MOD, poller, none))
			p.equal("events of the closed gate", p.poll(gate), none)
			p.signal(source)
			p.equal("event through a closed gate", p.take(outer), none)
			p.must(control(gate, unix.EPOLL_CTL_MOD, poller, in))
			p.equal("event when the gate opens", p.take(outer), in)
		}},
		{"an eventfd adds up", func(p *probe) {
			fd := p.eventFD()
			count := make([]byte, 8)
			p.equal("read of zero", errorOf(unix.Read(fd, count)), unix.EAGAIN)
			p.signal(fd)
			p.signal(fd)
			p.equal("events", p.poll(fd), in|out)
			p.must(errorOf(unix.Read(fd, count)))
			p.equal("count", int(binary.NativeEndian.Uint64(count)), 2)
			p.equal("events after the read", p.poll(fd), out)
		}},
	}
}

func (p *probe) eventFD() int { return p.own(unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)) }

func (p *probe) signal(eventFD int) {
	p.must(errorOf(unix.Write(eventFD, binary.NativeEndian.AppendUint64(nil, 1))))
}
