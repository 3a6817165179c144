//go:build linux

package kernel_test

import (
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// events is a set of poll or epoll events, which have the same numbers.
type events uint32

const (
	in     events = unix.EPOLLIN
	out    events = unix.EPOLLOUT
	rdhup  events = unix.EPOLLRDHUP
	hup    events = unix.EPOLLHUP
	failed events = unix.EPOLLERR
	edge   events = unix.EPOLLET
	none   events = 0
)

func (e events) String() string {
	var names []string
	for i, bit := range []events{in, out, rdhup, hup, failed} {
		if e&bit != 0 {
			names = append(names, []string{"IN", "OUT", "RDHUP", "HUP", "ERR"}[i])
		}
	}
	return "[" + strings.Join(names, " ") + "]"
}

// eof is what probe.read returns at the end of a stream.
const eof = ""

// own closes a new descriptor at the end of the row.
func (p *probe) own(fd int, err error) int {
	p.must(err)
	p.fds = append(p.fds, fd)
	return fd
}

func (p *probe) close(fd int) {
	p.fds = slices.DeleteFunc(p.fds, func(other int) bool { return other == fd })
	p.equal("close", unix.Close(fd), nil)
}

func (p *probe) socket(kind int) int {
	return p.own(unix.Socket(unix.AF_INET, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0))
}

// bound returns a socket with a port of its own on 127.0.0.1.
func (p *probe) bound(kind int) int {
	fd := p.socket(kind)
	p.must(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	return fd
}

func (p *probe) address(fd int) *unix.SockaddrInet4 {
	a, err := unix.Getsockname(fd)
	p.must(err)
	return a.(*unix.SockaddrInet4)
}

// listen returns a listener whose connections have receive buffers that do not grow.
func (p *probe) listen(backlog int) int {
	fd := p.bound(unix.SOCK_STREAM)
	p.set(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 64<<10)
	p.must(unix.Listen(fd, backlog))
	return fd
}

// dial starts a connection to the address of a socket.
func (p *probe) dial(target int) int {
	fd := p.socket(unix.SOCK_STREAM)
	p.set(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, 128<<10)
	p.set(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	p.equal("connect", unix.Connect(fd, p.address(target)), unix.EINPROGRESS)
	return fd
}

func (p *probe) accept(listener int) int {
	p.await(listener, in)
	fd, _, err := unix.Accept4(listener, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	return p.own(fd, err)
}

// connection returns both ends of a new TCP connection.
func (p *probe) connection() (client, server int) {
	listener := p.listen(1)
	client = p.dial(listener)
	p.await(client, out)
	return client, p.accept(listener)
}

func (p *probe) socketPair() (a, b int) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	return p.own(fds[0], err), p.own(fds[1], err)
}

func (p *probe) shutdown(fd int) { p.must(unix.Shutdown(fd, unix.SHUT_WR)) }

// reset closes a socket with a reset, and waits until that has reached the peer.
func (p *probe) reset(fd, peer int) {
	p.must(unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}))
	p.close(fd)
	p.awaitReset(peer)
}

// awaitReset waits for the last of the steps in which Linux ends a connection.
func (p *probe) awaitReset(fd int) {
	p.await(fd, failed|hup)
	p.info(fd) // takes the lock of the socket
}

func (p *probe) set(fd, level, option, value int) {
	p.must(unix.SetsockoptInt(fd, level, option, value))
}

func (p *probe) get(fd, level, option int) int {
	n, err := unix.GetsockoptInt(fd, level, option)
	p.must(err)
	return n
}

// takeError returns SO_ERROR.
func (p *probe) takeError(fd int) error {
	if n := p.get(fd, unix.SOL_SOCKET, unix.SO_ERROR); n != 0 {
		return unix.Errno(n)
	}
	return nil
}

func (p *probe) info(fd int) *unix.TCPInfo {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	p.must(err)
	return info
}

func (p *probe) state(fd int) int { return int(p.info(fd).State) }

func (p *probe) awaitState(fd, state int) {
	p.eventually("a TCP state", func() bool { return p.state(fd) == state })
}

func (p *probe) ioctl(fd int, request uint) int {
	n, err := unix.IoctlGetUint32(fd, request)
	p.must(err)
	return int(n)
}

// poll returns the events that hold now.
func (p *probe) poll(fd int) events {
	fds := []unix.PollFd{{Fd: int32(fd), Events: int16(in | out | rdhup)}}
	for {
		if _, err := unix.Poll(fds, 0); err != unix.EINTR {
			p.must(err)
			return events(fds[0].Revents)
		}
	}
}

func (p *probe) await(fd int, want events) {
	p.eventually(want.String(), func() bool { return p.poll(fd)&want == want })
}

// send returns the error of a write, which must otherwise be complete.
func (p *probe) send(fd int, text string) error {
	n, err := unix.SendmsgN(fd, []byte(text), nil, nil, unix.MSG_NOSIGNAL)
	if err == nil && n != len(text) {
		p.fatalf("%d of %d bytes were sent", n, len(text))
	}
	return err
}

// deliver sends a text, and waits until the peer has it.
func (p *probe) deliver(fd, peer int, text string) {
	before := p.ioctl(peer, unix.SIOCINQ)
	p.must(p.send(fd, text))
	p.eventually("the bytes to arrive", func() bool { return p.ioctl(peer, unix.SIOCINQ) == before+len(text) })
}

// read returns a string or an errno.
func (p *probe) read(fd int) any { return p.receive(fd, 1024, 0) }

func (p *probe) receive(fd, size, flags int) any {
	buffer := make([]byte, size)
	n, _, err := unix.Recvfrom(fd, buffer, flags)
	if err != nil {
		return err
	}
	return string(buffer[:n])
}

// writeAll writes until the socket refuses, and returns the number of bytes.
func (p *probe) writeAll(fd int) (total int) {
	chunk := make([]byte, 50000)
	for {
		n, err := unix.Write(fd, chunk)
		if err == unix.EAGAIN {
			return total
		}
		p.must(err)
		total += n
	}
}

// fill writes until the peer's window is closed and the socket refuses more, and returns the number of bytes.
func (p *probe) fill(fd int) (total int) {
	p.eventually("a closed window", func() bool {
		total += p.writeAll(fd)
		i := p.info(fd)
		return i.Unacked == 0 && i.Notsent_bytes > 0 && i.Snd_wnd < i.Snd_mss && p.poll(fd)&out == 0
	})
	return total
}

// drain reads until limit bytes have come or the stream has ended, and returns their number and the error.
func (p *probe) drain(fd, limit int) (total int, err error) {
	buffer := make([]byte, 1<<20)
	for total < limit {
		p.await(fd, in)
		n, err := unix.Read(fd, buffer)
		if n <= 0 {
			return total, err
		}
		total += n
	}
	return total, nil
}

// epoll returns a new epoll instance that watches one descriptor.
func (p *probe) epoll(fd int, interest events) int {
	epoll := p.own(unix.EpollCreate1(unix.EPOLL_CLOEXEC))
	p.must(control(epoll, unix.EPOLL_CTL_ADD, fd, interest))
	return epoll
}

func control(epoll, op, fd int, interest events) error {
	return unix.EpollCtl(epoll, op, fd, &unix.EpollEvent{Events: uint32(interest), Fd: int32(fd)})
}

// take returns the next event of an epoll instance without waiting.
func (p *probe) take(epoll int) events { return events(p.epollWait(epoll, 0).Events) }

// next waits for the next event of an epoll instance.
func (p *probe) next(epoll int) events {
	return events(p.epollWait(epoll, int(patience.Milliseconds())).Events)
}

func (p *probe) epollWait(epoll, milliseconds int) unix.EpollEvent {
	list := make([]unix.EpollEvent, 1)
	for {
		if _, err := unix.EpollWait(epoll, list, milliseconds); err != unix.EINTR {
			p.must(err)
			return list[0]
		}
	}
}

// errorOf drops the other result of a call.
func errorOf[T any](_ T, err error) error { return err }
