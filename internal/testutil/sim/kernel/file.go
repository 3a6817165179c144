//go:build linux

package kernel

import (
	"slices"

	"golang.org/x/sys/unix"
)

// anyEvent is the notification for a change of state, which concerns all watchers.
const anyEvent = ^uint32(0)

// A file is what a descriptor refers to.
type file interface {
	state() *fileState
	poll() uint32 // the epoll events that hold now
	read(p []byte) (int, unix.Errno)
	write(p []byte) (int, unix.Errno)
	release() // the last descriptor has closed
}

// A watcher waits for a file: an entry of an epoll instance, Go's poller, or a blocking system call.
type watcher interface {
	notify(events uint32)
	fileClosed()
}

// fileState is what all files have. By itself it is a file that never becomes ready.
type fileState struct {
	refs        int
	nonblocking bool
	watchers    []watcher
}

func (s *fileState) state() *fileState            { return s }
func (*fileState) poll() uint32                   { return 0 }
func (*fileState) read([]byte) (int, unix.Errno)  { return 0, unix.EAGAIN }
func (*fileState) write([]byte) (int, unix.Errno) { return 0, unix.EINVAL }
func (*fileState) release()                       {}

func (s *fileState) watch(w watcher) { s.watchers = append(s.watchers, w) }

func (s *fileState) unwatch(w watcher) {
	s.watchers = slices.DeleteFunc(s.watchers, func(other watcher) bool { return other == w })
}

func (s *fileState) notify(events uint32) {
	for _, w := range s.watchers {
		w.notify(events)
	}
}

// await blocks until something happens to the file.
func (s *fileState) await() {
	w := make(signal, 1)
	s.watch(w)
	<-w
	s.unwatch(w)
}

// A signal wakes one goroutine. It is a watcher.
type signal chan struct{}

func (s signal) notify(uint32) { s.wake() }
func (s signal) fileClosed()   {}

func (s signal) wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}
