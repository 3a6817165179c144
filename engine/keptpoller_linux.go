package engine

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"

	"golang.org/x/sys/unix"
)

// epollFD returns the descriptor of l's poller, or -1.
func (l *Loop) epollFD() int { return l.pollerField("fd") }

// pollerField returns a descriptor for which gnet's poller has no accessor, or -1.
func (l *Loop) pollerField(name string) int {
	if fd := reflect.ValueOf(l.poller).Elem().FieldByName(name); fd.CanInt() {
		return int(fd.Int())
	}
	return -1
}

// SnapshotPoller describes the poller of a frozen loop, or returns nil if it cannot be kept.
func (l *Loop) SnapshotPoller() *KeptPoller {
	p := &KeptPoller{FD: l.epollFD()}
	if p.FD < 0 {
		return nil
	}
	p.Others = slices.AppendSeq(slices.Collect(maps.Keys(l.acceptors)), maps.Keys(l.watched))
	l.each(func(c *Conn) {
		if c.fd >= 0 && c.flags&(flagReadOn|flagWriteOn) != flagReadOn {
			p.Others = append(p.Others, int(c.fd))
		}
	})
	return p
}

// ContinuePoller replaces the poller of l by p, and closes p's descriptor. conns are those of p's loop, and must be
// continued on l in the same turn. After an error they are registered one by one. Loop only.
func (l *Loop) ContinuePoller(p *KeptPoller, conns iter.Seq[*Kept]) error {
	defer sysClose(p.FD)
	others := make(map[int]bool, len(p.Others))
	for _, fd := range p.Others {
		others[fd] = true
		_ = unix.EpollCtl(p.FD, unix.EPOLL_CTL_DEL, fd, nil) // it may be closed, or not be registered
	}
	if err := l.replacePoller(p.FD); err != nil {
		return fmt.Errorf("engine: poller of the old process: %w", err)
	}
	batch := make([]*Kept, 0, pollBatch)
	for k := range conns {
		if k.FD < 0 || others[k.FD] {
			continue
		}
		if batch = append(batch, k); len(batch) == pollBatch {
			markRegistered(batch)
			batch = batch[:0]
		}
	}
	markRegistered(batch)
	return nil
}

// replacePoller makes epoll the poller of l, with everything that l watches already. After an error nothing has changed
// for l.
func (l *Loop) replacePoller(epoll int) error {
	own := l.epollFD()
	if own < 0 {
		return errors.ErrUnsupported
	}
	fds := slices.AppendSeq([]int{l.waker.fd, l.pollerField("efd")}, maps.Keys(l.watched))
	for fd, a := range l.acceptors {
		if !a.off {
			fds = append(fds, fd)
		}
	}
	for _, fd := range fds {
		event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLPRI | unix.EPOLLRDHUP | unix.EPOLLET, Fd: int32(fd)}
		if err := unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, fd, &event); err != nil {
			return err
		}
	}
	if err := unix.Dup3(epoll, own, unix.O_CLOEXEC); err != nil {
		return err
	}
	l.parking.followPoller()
	l.each(func(c *Conn) {
		c.flags &^= flagReadOn | flagWriteOn
		c.touch()
	})
	return nil
}

// pollBatch is the number of sockets that one call of poll checks.
const pollBatch = 256

// markRegistered notes that the poller watches these conns. It reports each arrival once, and the old process may have
// taken a report without reading. So a conn that is readable now is reported again.
func markRegistered(conns []*Kept) {
	var fds [pollBatch]unix.PollFd
	for i, k := range conns {
		fds[i] = unix.PollFd{Fd: int32(k.FD), Events: unix.POLLIN | unix.POLLRDHUP}
	}
	_, err := unix.Poll(fds[:len(conns)], 0)
	for i, k := range conns {
		k.interest = flagReadOn
		if err != nil || fds[i].Revents != 0 {
			k.interest |= flagReread
		}
	}
}
