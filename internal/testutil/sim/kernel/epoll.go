//go:build linux

package kernel

import (
	"encoding/binary"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// An epoll is an epoll instance. As in Linux, a notification only queues an entry, and epoll_wait asks the file what holds then.
type epoll struct {
	fileState
	entries map[epollKey]*epollEntry
	ready   []*epollEntry
}

type epollKey struct {
	fd   int
	file *fileState
}

type epollEntry struct {
	epoll  *epoll
	key    epollKey
	file   file
	event  unix.EpollEvent
	queued bool
}

func newEpoll() *epoll { return &epoll{entries: make(map[epollKey]*epollEntry)} }

func (e *epoll) control(op, fd int, f file, event *unix.EpollEvent) unix.Errno {
	key := epollKey{fd, f.state()}
	entry := e.entries[key]
	switch {
	case op == unix.EPOLL_CTL_ADD && entry != nil:
		return unix.EEXIST
	case op == unix.EPOLL_CTL_ADD:
		entry = &epollEntry{epoll: e, key: key, file: f}
		e.entries[key] = entry
		key.file.watch(entry)
	case entry == nil:
		return unix.ENOENT
	case op == unix.EPOLL_CTL_DEL:
		entry.fileClosed()
		return 0
	}
	entry.event = *event
	entry.event.Events |= unix.EPOLLERR | unix.EPOLLHUP
	entry.notify(f.poll())
	return 0
}

// wait is epoll_wait. A negative timeout is none.
func (e *epoll) wait(c *clock, events []unix.EpollEvent, timeout time.Duration) int {
	n := e.take(events)
	if n > 0 || timeout == 0 {
		return n
	}
	expiry := timer{fire: func() { e.notify(0) }}
	if timeout > 0 {
		c.set(&expiry, timeout)
		defer c.stop(&expiry)
	}
	for n == 0 && (timeout < 0 || expiry.isSet()) {
		e.await()
		n = e.take(events)
	}
	return n
}

func (e *epoll) take(events []unix.EpollEvent) (n int) {
	seen := 0
	for queued := len(e.ready); seen < queued && n < len(events); seen++ {
		entry := e.ready[seen]
		holding := entry.holding()
		if entry.queued = holding != 0 && entry.event.Events&unix.EPOLLET == 0; entry.queued {
			e.ready = append(e.ready, entry)
		}
		if holding != 0 {
			events[n] = entry.event
			events[n].Events = holding
			n++
		}
	}
	e.ready = slices.Delete(e.ready, 0, seen)
	return n
}

func (e *epoll) poll() uint32 {
	return flag[uint32](slices.ContainsFunc(e.ready, func(entry *epollEntry) bool { return entry.holding() != 0 }), unix.EPOLLIN)
}

func (e *epoll) release() {
	for _, entry := range e.entries {
		entry.fileClosed()
	}
}

func (entry *epollEntry) holding() uint32 { return entry.file.poll() & entry.event.Events }

func (entry *epollEntry) notify(events uint32) {
	if events&entry.event.Events == 0 {
		return
	}
	if !entry.queued {
		entry.queued = true
		entry.epoll.ready = append(entry.epoll.ready, entry)
	}
	entry.epoll.notify(unix.EPOLLIN)
}

func (entry *epollEntry) fileClosed() {
	e := entry.epoll
	delete(e.entries, entry.key)
	entry.key.file.unwatch(entry)
	if entry.queued {
		e.ready = slices.DeleteFunc(e.ready, func(other *epollEntry) bool { return other == entry })
	}
}

// An eventFD is the counter of eventfd(2).
type eventFD struct {
	fileState
	count uint64
}

func (e *eventFD) poll() uint32 { return unix.EPOLLOUT | flag[uint32](e.count > 0, unix.EPOLLIN) }

func (e *eventFD) read(p []byte) (int, unix.Errno) {
	if e.count == 0 {
		return 0, unix.EAGAIN
	}
	binary.NativeEndian.PutUint64(p, e.count)
	e.count = 0
	return 8, 0
}

func (e *eventFD) write(p []byte) (int, unix.Errno) {
	e.count += binary.NativeEndian.Uint64(p)
	e.notify(unix.EPOLLIN)
	return 8, 0
}
