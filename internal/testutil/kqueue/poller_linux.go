package kqueue

import (
	"errors"
	"sync"

	"golang.org/x/sys/unix"
)

// The types of gnet's package netpoll.
type (
	// An IOEvent names the filter that has fired.
	IOEvent = int16
	// IOFlags are the flags of an event.
	IOFlags = uint16
	// A PollAttachment names a descriptor.
	PollAttachment struct{ FD int }
)

const (
	readFilter  IOEvent = -1
	writeFilter IOEvent = -2

	// EOF is EV_EOF: the peer has finished sending, or for the write filter, the connection has ended.
	EOF IOFlags = 0x8000
)

// IsReadEvent reports whether the read filter has fired.
func IsReadEvent(ev IOEvent) bool { return ev == readFilter }

// IsWriteEvent reports whether the write filter has fired.
func IsWriteEvent(ev IOEvent) bool { return ev == writeFilter }

// IsErrorEvent reports whether an event has [EOF], which gnet counts as an error.
func IsErrorEvent(_ IOEvent, flags IOFlags) bool { return flags&EOF != 0 }

// A filter is an edge-triggered epoll instance for one direction.
type filter struct {
	epoll int
	event IOEvent
	ready uint32 // the epoll events that fire it
	ended uint32 // those that set EOF
}

// add is EV_ADD with EV_CLEAR: a descriptor that is ready is reported, also if it had the filter already.
func (f *filter) add(fd int) error {
	ev := &unix.EpollEvent{Fd: int32(fd), Events: f.ready | unix.EPOLLET}
	err := unix.EpollCtl(f.epoll, unix.EPOLL_CTL_ADD, fd, ev)
	if errors.Is(err, unix.EEXIST) {
		return unix.EpollCtl(f.epoll, unix.EPOLL_CTL_MOD, fd, ev)
	}
	return err
}

func (f *filter) remove(fd int) error { return unix.EpollCtl(f.epoll, unix.EPOLL_CTL_DEL, fd, nil) }

// A Poller is one kqueue.
type Poller struct{ read, write filter }

// pollers are those that are open, for [Close].
var pollers = struct {
	sync.RWMutex
	open map[*Poller]bool
}{open: map[*Poller]bool{}}

// OpenPoller opens a kqueue.
func OpenPoller() (*Poller, error) {
	reads, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	writes, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, errors.Join(err, unix.Close(reads))
	}
	const broken = unix.EPOLLHUP | unix.EPOLLERR
	p := &Poller{
		read:  filter{reads, readFilter, unix.EPOLLIN | unix.EPOLLRDHUP, broken | unix.EPOLLRDHUP},
		write: filter{writes, writeFilter, unix.EPOLLOUT, broken},
	}
	pollers.Lock()
	defer pollers.Unlock()
	pollers.open[p] = true
	return p, nil
}

// AddRead adds the read filter, always edge-triggered.
func (p *Poller) AddRead(a *PollAttachment, _ bool) error { return p.read.add(a.FD) }

// AddWrite adds the write filter, always edge-triggered.
func (p *Poller) AddWrite(a *PollAttachment, _ bool) error { return p.write.add(a.FD) }

// ModRead deletes the write filter, and fails with ENOENT if there is none.
func (p *Poller) ModRead(a *PollAttachment, _ bool) error { return p.write.remove(a.FD) }

// Polling passes events to handle until that returns an error. Like kevent, it collects a batch before it passes the
// first one on, so a descriptor may have been closed when its event is handled.
func (p *Poller) Polling(handle func(fd int, ev IOEvent, flags IOFlags) error) error {
	filters := [...]*filter{&p.read, &p.write}
	wait := []unix.PollFd{{Fd: int32(p.read.epoll), Events: unix.POLLIN}, {Fd: int32(p.write.epoll), Events: unix.POLLIN}}
	var batch [len(filters)][64]unix.EpollEvent
	var counts [len(filters)]int
	for {
		if _, err := unix.Poll(wait, -1); err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
		for i, f := range filters {
			counts[i], _ = unix.EpollWait(f.epoll, batch[i][:], 0) // -1 after a signal; the events stay
		}
		for i, f := range filters {
			for _, e := range batch[i][:max(counts[i], 0)] {
				var flags IOFlags
				if e.Events&f.ended != 0 {
					flags = EOF
				}
				if err := handle(int(e.Fd), f.event, flags); err != nil {
					return err
				}
			}
		}
	}
}

// Close closes the kqueue.
func (p *Poller) Close() error {
	pollers.Lock()
	defer pollers.Unlock()
	delete(pollers.open, p)
	return errors.Join(unix.Close(p.read.epoll), unix.Close(p.write.epoll))
}
