//go:build linux

package kernel

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// memoryBytes is the memory of each host. Half of it is always available.
const memoryBytes = 16 << 30

var memoryInfo = fmt.Sprintf("MemTotal: %d kB\nMemAvailable: %d kB\n", memoryBytes>>10, memoryBytes>>11)

// A realFile is a file of the real machine.
type realFile struct {
	fileState
	fd int
}

func (f *realFile) release() {
	_, _ = (&call{trap: unix.SYS_CLOSE, args: [6]uintptr{uintptr(f.fd)}}).passOn() // nobody could act on an error
}

// A textFile is an open file that describes the host.
type textFile struct {
	fileState
	size int
	rest string
}

func (f *textFile) read(p []byte) (int, unix.Errno) {
	n := copy(p, f.rest)
	f.rest = f.rest[n:]
	return n, 0
}

// An inotify never reports a change.
type inotify struct {
	fileState
	watches int
}

func (i *inotify) addWatch() int {
	i.watches++
	return i.watches
}

// pathCall handles openat, fstatat and memfd_create.
func (p *Process) pathCall(c *call) (int, unix.Errno) {
	if c.trap == unix.SYS_MEMFD_CREATE {
		return p.adopt(c.passOn())
	}
	if path := c.path(1); describesHost(path) {
		text, ok := p.Host.readFile(path)
		f := &textFile{size: len(text), rest: text}
		switch {
		case !ok:
			return 0, unix.ENOENT
		case c.trap == unix.SYS_OPENAT:
			return p.create(f, c.number(2))
		}
		*(*unix.Stat_t)(c.pointers[2]) = statOf(f)
		return 0, 0
	}
	if dir, ok := p.fds[c.number(0)].file.(*realFile); ok {
		c.args[0], c.pointers[0] = uintptr(dir.fd), nil
	}
	if c.trap == unix.SYS_OPENAT {
		return p.adopt(c.passOn())
	}
	return c.passOn()
}

// adopt gives a real descriptor a simulated one, so that it counts toward the limit and closes with the process.
func (p *Process) adopt(fd int, errno unix.Errno) (int, unix.Errno) {
	if errno != 0 {
		return 0, errno
	}
	return p.open(&realFile{fd: fd}, 0, true)
}

func (p *Process) readsHostFile(c *call) bool {
	if c.trap == unix.SYS_OPENAT || c.trap == sysFstatat {
		return describesHost(c.path(1))
	}
	_, ok := p.fds[c.number(0)].file.(*textFile)
	return ok
}

func describesHost(path string) bool {
	return strings.HasPrefix(path, "/etc/") || strings.HasPrefix(path, "/proc/") || strings.HasPrefix(path, "/sys/")
}

func (h *Host) readFile(path string) (text string, ok bool) {
	if text, ok = h.Files[path]; ok {
		return text, true
	}
	switch path {
	case "/proc/meminfo":
		return memoryInfo, true
	case "/proc/sys/net/core/somaxconn":
		return strconv.Itoa(h.MaxBacklog), true
	case "/proc/sys/net/ipv4/ip_local_port_range":
		return fmt.Sprintf("%d\t%d\n", firstPort, lastPort), true
	case "/etc/hosts":
		return "127.0.0.1 localhost\n", true
	}
	return "", false
}

func (h *Host) uname() (u unix.Utsname) {
	copy(u.Sysname[:], "Linux")
	copy(u.Release[:], "6.12.0")
	copy(u.Nodename[:len(u.Nodename)-1], h.Name)
	return u
}

func statOf(f file) unix.Stat_t {
	switch f := f.(type) {
	case *textFile:
		return unix.Stat_t{Mode: unix.S_IFREG | 0o444, Size: int64(f.size)}
	case socketFile:
		return unix.Stat_t{Mode: unix.S_IFSOCK | 0o777}
	}
	return unix.Stat_t{Mode: 0o600}
}
