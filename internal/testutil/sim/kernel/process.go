//go:build linux

package kernel

import (
	"maps"
	"slices"

	"golang.org/x/sys/unix"
)

// firstFD is the lowest simulated descriptor. Lower ones, such as standard error, are those of the real process.
const firstFD = 1024

// A Process is a set of goroutines with a table of descriptors. A goroutine belongs to the process of the one that started it,
// also through [time.AfterFunc].
type Process struct {
	Name string
	Host *Host

	goroutines goroutines
	fds        map[int]descriptor
	lowestFree int // no descriptor below it is free
	fileLimit  int
	exited     chan struct{}
}

type descriptor struct {
	file        file
	closeOnExec bool
}

// Start creates a process, and runs main in it unless that is nil. The process lasts until it is killed.
func (h *Host) Start(name string, main func()) *Process {
	p := &Process{Name: name, Host: h, fds: make(map[int]descriptor), lowestFree: firstFD, fileLimit: h.FileLimit, exited: make(chan struct{})}
	p.goroutines.Owner = p
	h.network.all = append(h.network.all, p)
	if main != nil {
		p.Go(main)
	}
	return p
}

// Go runs f in a new goroutine of p.
func (p *Process) Go(f func()) {
	go func() {
		p.goroutines.Enter()
		f()
	}()
}

// Do runs f in p, and waits until f has ended or p has exited.
func (p *Process) Do(f func()) {
	done := make(chan struct{})
	p.Go(func() {
		defer close(done)
		f()
	})
	select {
	case <-done:
	case <-p.exited:
	}
}

// Pause acts as SIGSTOP does. A goroutine that is ready to run stops at its next system call or wait.
func (p *Process) Pause() { p.goroutines.Stop() }

// Resume acts as SIGCONT does.
func (p *Process) Resume() {
	if !p.HasExited() {
		p.goroutines.Continue()
	}
}

// Kill acts as SIGKILL does: the descriptors of p close, and its goroutines never run again.
func (p *Process) Kill() {
	if p.HasExited() {
		return
	}
	p.goroutines.Stop()
	close(p.exited)
	for _, fd := range slices.Sorted(maps.Keys(p.fds)) {
		p.close(fd)
	}
}

// HasExited reports whether p was killed or replaced.
func (p *Process) HasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// Exec acts as execve does. It kills p, and returns a process without goroutines that has the descriptors in keep and those
// that are not close-on-exec.
func (p *Process) Exec(keep []int) *Process {
	next := p.Host.Start(p.Name, nil)
	next.fileLimit = p.fileLimit
	for fd, d := range p.fds {
		if !d.closeOnExec || slices.Contains(keep, fd) {
			next.install(fd, d.file, false)
		}
	}
	p.Kill()
	return next
}

// Sockets describes the open sockets of p, in the order of their descriptors.
func (p *Process) Sockets() (list []Socket) {
	for _, fd := range slices.Sorted(maps.Keys(p.fds)) {
		if s, ok := p.fds[fd].file.(socketFile); ok {
			list = append(list, s.common().describe())
		}
	}
	return list
}

// open gives f the lowest free descriptor that is not below from. Beyond the limit it releases an f that nobody else has.
func (p *Process) open(f file, from int, closeOnExec bool) (int, unix.Errno) {
	if p.isFull() {
		if f.state().refs == 0 {
			f.release()
		}
		return 0, unix.EMFILE
	}
	fd := max(from, p.lowestFree)
	for p.fds[fd].file != nil {
		fd++
	}
	if from <= p.lowestFree {
		p.lowestFree = fd + 1
	}
	p.install(fd, f, closeOnExec)
	return fd, 0
}

// create is open for a new file, with the flags of the system call. SOCK_NONBLOCK, EFD_CLOEXEC and so on equal their O_ flags.
func (p *Process) create(f file, flags int) (int, unix.Errno) {
	f.state().nonblocking = flags&unix.O_NONBLOCK != 0
	return p.open(f, 0, flags&unix.O_CLOEXEC != 0)
}

func (p *Process) isFull() bool { return len(p.fds) >= p.fileLimit }

func (p *Process) install(fd int, f file, closeOnExec bool) {
	f.state().refs++
	p.close(fd)
	p.fds[fd] = descriptor{f, closeOnExec}
}

func (p *Process) close(fd int) {
	f := p.fds[fd].file
	if f == nil {
		return
	}
	delete(p.fds, fd)
	p.lowestFree = min(p.lowestFree, fd)
	s := f.state()
	if s.refs--; s.refs == 0 {
		for _, w := range slices.Clone(s.watchers) {
			w.fileClosed()
		}
		f.release()
	}
}

func (p *Process) fcntl(fd int, d descriptor, command, arg int) (int, unix.Errno) {
	s := d.file.state()
	switch command {
	case unix.F_DUPFD, unix.F_DUPFD_CLOEXEC:
		return p.open(d.file, arg, command == unix.F_DUPFD_CLOEXEC)
	case unix.F_GETFD:
		return flag(d.closeOnExec, unix.FD_CLOEXEC), 0
	case unix.F_SETFD:
		p.fds[fd] = descriptor{d.file, arg&unix.FD_CLOEXEC != 0}
	case unix.F_GETFL:
		return unix.O_RDWR | flag(s.nonblocking, unix.O_NONBLOCK), 0
	case unix.F_SETFL:
		s.nonblocking = arg&unix.O_NONBLOCK != 0
	default:
		return 0, unix.EINVAL
	}
	return 0, 0
}

// flag returns bits if isSet, and otherwise 0.
func flag[T int | uint32](isSet bool, bits T) T {
	if isSet {
		return bits
	}
	return 0
}
