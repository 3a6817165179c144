//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"math/bits"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

const (
	pageBits = 12
	pageSize = 1 << pageBits
)

// A table finds the conn that owns an fd. It is shared by all loops, 8 bytes per
// fd in pages made on demand; an entry is written by the loop that owns the conn.
type table struct {
	pages []atomic.Pointer[page]
}

type page [pageSize]atomic.Pointer[Conn]

// minTableFiles leaves room for a limit of open files that is raised while the process runs. It costs 32 KiB.
const minTableFiles = 1 << 24

func newTable(files uint64) *table {
	n := min(max(files, minTableFiles), 1<<30)>>pageBits + 1
	return &table{pages: make([]atomic.Pointer[page], n)}
}

// get returns the conn at fd, nil when there is none.
func (t *table) get(fd int) *Conn {
	i := uint(fd) >> pageBits
	if i >= uint(len(t.pages)) {
		return nil
	}
	p := t.pages[i].Load()
	if p == nil {
		return nil
	}
	return p[fd&(pageSize-1)].Load()
}

// put enters c, on c's loop; false means that fd is beyond the limit the table was
// made for.
func (t *table) put(fd int, c *Conn) bool {
	i := uint(fd) >> pageBits
	if i >= uint(len(t.pages)) {
		return false
	}
	l := c.loop.Load()
	if t.pages[i].Load() == nil && t.pages[i].CompareAndSwap(nil, new(page)) {
		l.engine.helpers.Go(func() { growFileTable(int(i+2)*pageSize - 1) })
	}
	t.pages[i].Load()[fd&(pageSize-1)].Store(c)
	l.own.add(fd)
	return true
}

// clear removes the conn at fd, if there is one, on that conn's loop.
func (t *table) clear(fd int) {
	if c := t.get(fd); c != nil {
		t.pages[fd>>pageBits].Load()[fd&(pageSize-1)].Store(nil)
		c.loop.Load().own.remove(fd)
	}
}

// each calls fn for every conn of loop l.
func (t *table) each(l *Loop, fn func(*Conn)) {
	for fd := l.own.next(0); fd >= 0; fd = l.own.next(fd + 1) {
		fn(t.get(fd))
	}
}

// growFileTable has the kernel make room for descriptors up to fd, or up to the limit of open files. Linux doubles its
// table inside the call that needs more room, and there waits for an RCU grace period: tens of milliseconds that must not
// fall on a loop's accept.
func growFileTable(fd int) {
	soft, _ := fileLimits()
	if dup, err := unix.FcntlInt(uintptr(unix.Stderr), unix.F_DUPFD_CLOEXEC, int(min(uint64(fd), soft-1))); err == nil {
		sysClose(dup)
	}
}

// An fdSet is a set of descriptors, one bit each.
type fdSet []uint64

func (s *fdSet) add(fd int) {
	for fd/64 >= len(*s) {
		*s = append(*s, 0)
	}
	(*s)[fd/64] |= 1 << (fd % 64)
}

func (s *fdSet) remove(fd int) { (*s)[fd/64] &^= 1 << (fd % 64) }

// next returns the lowest descriptor that is not below fd, or -1.
func (s *fdSet) next(fd int) int {
	for ; fd/64 < len(*s); fd += 64 - fd%64 {
		if word := (*s)[fd/64] >> (fd % 64); word != 0 {
			return fd + bits.TrailingZeros64(word)
		}
	}
	return -1
}
