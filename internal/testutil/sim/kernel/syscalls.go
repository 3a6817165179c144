//go:build linux

package kernel

import (
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A call is a system call. Its pointers may point into the caller's stack, so they must not be stored.
type call struct {
	trap     uintptr
	args     [6]uintptr
	pointers [6]unsafe.Pointer // of the arguments that may be addresses
}

func (c *call) number(i int) int { return int(int32(c.args[i])) }

// bytes returns the buffer whose address is argument i, and whose length is the next argument.
func (c *call) bytes(i int) []byte { return sliceOf[byte](c, i) }

func sliceOf[T any](c *call, i int) []T { return unsafe.Slice((*T)(c.pointers[i]), c.number(i+1)) }

func (c *call) path(i int) string { return unix.BytePtrToString((*byte)(c.pointers[i])) }

// syscall handles the calls that create descriptors or describe the process. Calls that it does not know go to Linux.
func (p *Process) syscall(c *call) (int, unix.Errno) {
	if !p.readsHostFile(c) { // package net does that under a lock that all processes share
		p.goroutines.WaitIfStopped()
	}
	switch c.trap {
	case unix.SYS_SOCKET:
		return p.socket(c.number(0), c.number(1))
	case unix.SYS_SOCKETPAIR:
		return 0, p.socketPair(c.number(1), (*[2]int32)(c.pointers[3]))
	case unix.SYS_EPOLL_CREATE1:
		return p.create(newEpoll(), c.number(0))
	case unix.SYS_EVENTFD2:
		return p.create(&eventFD{count: uint64(c.args[0])}, c.number(1))
	case unix.SYS_INOTIFY_INIT1:
		return p.create(new(inotify), c.number(0))
	case unix.SYS_OPENAT, unix.SYS_MEMFD_CREATE, sysFstatat:
		return p.pathCall(c)
	case unix.SYS_PPOLL:
		return p.pollNow(sliceOf[unix.PollFd](c, 0), c.pointers[2] != nil && *(*unix.Timespec)(c.pointers[2]) == unix.Timespec{}), 0
	case sysPoll:
		return p.pollNow(sliceOf[unix.PollFd](c, 0), c.number(2) == 0), 0
	case unix.SYS_PRLIMIT64:
		return p.prlimit(c)
	case unix.SYS_SYSINFO:
		*(*unix.Sysinfo_t)(c.pointers[0]) = unix.Sysinfo_t{Totalram: memoryBytes >> 20, Unit: 1 << 20}
		return 0, 0
	case unix.SYS_GETRUSAGE:
		*(*unix.Rusage)(c.pointers[1]) = unix.Rusage{}
		return 0, 0
	case unix.SYS_UNAME:
		*(*unix.Utsname)(c.pointers[0]) = p.Host.uname()
		return 0, 0
	case unix.SYS_GETRANDOM, unix.SYS_CLOCK_GETTIME, unix.SYS_NANOSLEEP, unix.SYS_CLOCK_NANOSLEEP, unix.SYS_TIMERFD_CREATE, unix.SYS_PSELECT6:
		unsupported("system call %d, which would read the real clock or real randomness", c.trap)
	case unix.SYS_PIPE2, unix.SYS_IO_URING_SETUP, unix.SYS_KILL, unix.SYS_EXECVE:
		return 0, unix.ENOSYS
	}
	fd := c.args[0]
	switch {
	case fd >= firstFD && fd < maxFD:
		return p.descriptorCall(int(fd), c)
	case c.trap == unix.SYS_FCNTL && c.number(1) == unix.F_DUPFD_CLOEXEC:
		return p.adopt(c.passOn())
	}
	return c.passOn()
}

// maxFD is the hard limit of descriptors. No address is that low.
const maxFD = 1 << 15

// descriptorCall handles the calls whose first argument is a simulated descriptor.
func (p *Process) descriptorCall(fd int, c *call) (int, unix.Errno) {
	d := p.fds[fd]
	if d.file == nil {
		return 0, unix.EBADF
	}
	switch c.trap {
	case unix.SYS_CLOSE:
		p.close(fd)
		return 0, 0
	case unix.SYS_FCNTL:
		return p.fcntl(fd, d, c.number(1), c.number(2))
	case unix.SYS_DUP:
		return p.open(d.file, 0, false)
	case unix.SYS_DUP3:
		p.install(c.number(1), d.file, c.number(2)&unix.O_CLOEXEC != 0)
		return c.number(1), 0
	}
	for {
		n, errno := p.fileCall(d.file, c)
		if errno != unix.EAGAIN || d.file.state().nonblocking || c.messageFlags()&unix.MSG_DONTWAIT != 0 {
			return n, errno
		}
		d.file.state().await()
	}
}

// fileCall performs a call on f without blocking, unless it is epoll_wait.
func (p *Process) fileCall(f file, c *call) (int, unix.Errno) {
	if real, ok := f.(*realFile); ok {
		c.args[0], c.pointers[0] = uintptr(real.fd), nil
		return c.passOn()
	}
	switch c.trap {
	case unix.SYS_READ:
		return f.read(c.bytes(1))
	case unix.SYS_WRITE:
		return f.write(c.bytes(1))
	case unix.SYS_WRITEV:
		return f.write(gather(sliceOf[unix.Iovec](c, 1)))
	case unix.SYS_FSTAT:
		*(*unix.Stat_t)(c.pointers[1]) = statOf(f)
		return 0, 0
	case unix.SYS_INOTIFY_ADD_WATCH:
		return f.(*inotify).addWatch(), 0
	case unix.SYS_INOTIFY_RM_WATCH, unix.SYS_FCHMOD:
		return 0, 0
	case unix.SYS_EPOLL_CTL:
		if target := p.fds[c.number(2)].file; target != nil {
			return 0, f.(*epoll).control(c.number(1), c.number(2), target, (*unix.EpollEvent)(c.pointers[3]))
		}
		return 0, unix.EBADF
	case unix.SYS_EPOLL_PWAIT, sysEpollWait:
		return f.(*epoll).wait(&p.Host.network.clock, sliceOf[unix.EpollEvent](c, 1), time.Duration(c.number(3))*time.Millisecond), 0
	}
	if s, ok := f.(socketFile); ok {
		return p.socketCall(s, c)
	}
	return 0, unix.ENOTSOCK
}

// pollNow is poll(2) with a timeout of zero, the only kind that the product uses.
func (p *Process) pollNow(fds []unix.PollFd, isImmediate bool) (ready int) {
	if !isImmediate {
		unsupported("poll with a timeout")
	}
	for i, fd := range fds {
		if fds[i].Revents = unix.POLLNVAL; p.fds[int(fd.Fd)].file != nil {
			fds[i].Revents = int16(p.fds[int(fd.Fd)].file.poll()) & (fd.Events | unix.POLLERR | unix.POLLHUP)
		}
		ready += flag(fds[i].Revents != 0, 1)
	}
	return ready
}

func (p *Process) prlimit(c *call) (int, unix.Errno) {
	if c.number(1) != unix.RLIMIT_NOFILE {
		return c.passOn()
	}
	if old := (*unix.Rlimit)(c.pointers[3]); old != nil {
		*old = unix.Rlimit{Cur: uint64(p.fileLimit), Max: maxFD}
	}
	if next := (*unix.Rlimit)(c.pointers[2]); next != nil {
		p.fileLimit = int(next.Cur)
	}
	return 0, 0
}

func gather(vectors []unix.Iovec) (all []byte) {
	for _, v := range vectors {
		all = append(all, unsafe.Slice(v.Base, v.Len)...)
	}
	return all
}

// unsupported ends the simulation, because an invented result could hide a fault.
func unsupported(format string, args ...any) {
	panic("the simulated kernel does not support " + fmt.Sprintf(format, args...))
}
