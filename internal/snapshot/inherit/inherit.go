// Package inherit hands sockets of package net to the new process. That
// has the same descriptors, and gets copies: the originals are there for an image that fails to
// go on, so that the one before can.
package inherit

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
)

// Copy gives another descriptor of a connection or listener, 0 when it is closed or has none.
func Copy(c any) (fd int) {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return 0
	}
	raw, err := sc.SyscallConn()
	if err == nil {
		err = raw.Control(func(own uintptr) { fd = duplicate(own) })
	}
	if err != nil {
		return 0
	}
	return fd
}

// File gives a file with a copy of a descriptor that the old process has left, nil when there is
// none.
func File(fd int) *os.File {
	if fd <= 0 {
		return nil
	}
	if fd = duplicate(uintptr(fd)); fd == 0 {
		return nil
	}
	return os.NewFile(uintptr(fd), "kept")
}

// Close closes descriptors that [Copy] has made, or that the old process has left.
func Close(fds ...int) {
	for _, fd := range fds {
		if fd > 0 {
			closeDescriptor(fd)
		}
	}
}

// Reserve takes n descriptors, which an exec frees for the new process. It reports false if there are not that many.
// release frees them if there is no exec.
func Reserve(n int) (release func(), ok bool) {
	var fds []int
	release = func() { Close(fds...) }
	for range n {
		fd := duplicate(uintptr(syscall.Stderr))
		if fd == 0 {
			release()
			return nil, false
		}
		fds = append(fds, fd)
	}
	return release, true
}

// Listeners go on in the new process with the clients that wait there. The zero value is ready, and
// safe for any goroutine.
type Listeners struct {
	mu     sync.Mutex
	open   []net.Listener
	before []Kept

	servers servers
}

// A Kept is a listener on its way into the new process.
type Kept struct {
	Network, Addr string
	FD            int
}

// Listen gives the listener that the old process had at an address, or else that of open.
func (l *Listeners) Listen(network, addr string, open func() (net.Listener, error)) (net.Listener, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ln := l.inherit(network, addr)
	if ln == nil {
		var err error
		if ln, err = open(); err != nil {
			return nil, err
		}
	}
	l.open = append(l.open, ln)
	return ln, nil
}

// Replace closes old, which Listen has returned, and puts next in its place.
func (l *Listeners) Replace(old, next net.Listener) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[slices.Index(l.open, old)] = next
	old.Close()
}

func (l *Listeners) inherit(network, addr string) net.Listener {
	for _, k := range l.before {
		if k.Network != network || anywhere(k.Addr) != anywhere(addr) {
			continue
		}
		f := File(k.FD)
		if f == nil {
			return nil
		}
		defer f.Close()
		ln, err := net.FileListener(f)
		if err != nil {
			return nil
		}
		return ln
	}
	return nil
}

// anywhere writes 0.0.0.0 and [::] alike: who asks package net for the first gets the second.
func anywhere(addr string) string {
	if a, err := netip.ParseAddrPort(addr); err == nil && a.Addr().IsUnspecified() {
		return fmt.Sprintf(":%d", a.Port())
	}
	return addr
}

// Keep describes those that are open. The copies are to be closed if there is no next image.
func (l *Listeners) Keep() (list []Kept) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, ln := range l.open {
		if fd := Copy(ln); fd > 0 {
			list = append(list, Kept{ln.Addr().Network(), ln.Addr().String(), fd})
		}
	}
	return list
}

// Resume makes those of the old process known to Listen.
func (l *Listeners) Resume(list []Kept) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.before = list
}

// Disown closes what nobody has asked for.
func (l *Listeners) Disown() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.before {
		Close(k.FD)
	}
	l.before = nil
}
