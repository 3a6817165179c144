package engine

import (
	"bytes"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A ring is an io_uring that sends to many sockets in one system call. Its sends never wait: a full socket gives EAGAIN
// or a short count, as with send(2). Nothing is therefore in flight between two calls, and the ring has no state that
// a close, a move or an upgrade would have to respect.
type ring struct {
	fd       int
	memory   [2][]byte // the mappings of both queues, and of the submission entries
	requests []ringRequest
	results  []ringResult
	sqTail   *atomic.Uint32
	cqHead   *atomic.Uint32
	queued   uint32 // requests since the last submit
}

// The constants and structures of linux/io_uring.h.
const (
	ringSetupSubmitAll = 1 << 7 // a failed request does not hold up the others; Linux 5.18
	ringEnterGetEvents = 1 << 0
	ringOpSend         = 26
	ringOffsetRequests = 0x10000000
)

type ringParams struct {
	sqEntries, cqEntries, flags uint32
	_                           [7]uint32
	sq                          struct {
		_, tail, _, _, _, _, array uint32
		_                          [3]uint32
	}
	cq struct {
		head, _, _, _, _, cqes uint32
		_                      [4]uint32
	}
}

type ringRequest struct {
	opcode   uint8
	_        [3]uint8
	fd       int32
	_        uint64
	addr     uint64
	len      uint32
	msgFlags uint32
	userData uint64
	_        [3]uint64
}

type ringResult struct {
	userData uint64
	res      int32
	_        uint32
}

// hasSeccompFilter reports whether the system calls of the process are filtered, or may be.
func hasSeccompFilter() bool {
	status, err := os.ReadFile("/proc/self/status")
	return err != nil || bytes.Contains(status, []byte("\nSeccomp:\t2"))
}

// openRing returns a ring for size sends at once, or nil if the kernel is too old or a container or sysctl forbids
// io_uring.
func openRing(size uint32) *ring {
	p := ringParams{flags: ringSetupSubmitAll}
	fd, _, errno := unix.Syscall(unix.SYS_IO_URING_SETUP, uintptr(size), uintptr(unsafe.Pointer(&p)), 0)
	if errno != 0 {
		return nil
	}
	r := &ring{fd: int(fd)}
	if err := r.mapQueues(&p); err != nil {
		r.close()
		return nil
	}
	return r
}

func (r *ring) mapQueues(p *ringParams) (err error) {
	const access, shared = unix.PROT_READ | unix.PROT_WRITE, unix.MAP_SHARED
	queuesBytes := max(p.sq.array+4*p.sqEntries, p.cq.cqes+uint32(unsafe.Sizeof(ringResult{}))*p.cqEntries)
	if r.memory[0], err = unix.Mmap(r.fd, 0, int(queuesBytes), access, shared); err != nil {
		return err
	}
	if r.memory[1], err = unix.Mmap(r.fd, ringOffsetRequests, int(unsafe.Sizeof(ringRequest{}))*int(p.sqEntries), access, shared); err != nil {
		return err
	}
	at := func(offset uint32) unsafe.Pointer { return unsafe.Pointer(&r.memory[0][offset]) }
	r.sqTail, r.cqHead = (*atomic.Uint32)(at(p.sq.tail)), (*atomic.Uint32)(at(p.cq.head))
	r.results = unsafe.Slice((*ringResult)(at(p.cq.cqes)), p.cqEntries)
	r.requests = unsafe.Slice((*ringRequest)(unsafe.Pointer(&r.memory[1][0])), p.sqEntries)
	order := unsafe.Slice((*uint32)(at(p.sq.array)), p.sqEntries)
	for i := range order {
		order[i] = uint32(i)
	}
	return nil
}

// queueSend adds a send to the next submit. p is on the heap, and the caller keeps it alive until then.
func (r *ring) queueSend(fd int, p []byte) {
	r.requests[(r.sqTail.Load()+r.queued)&uint32(len(r.requests)-1)] = ringRequest{
		opcode: ringOpSend, fd: int32(fd), addr: uint64(uintptr(unsafe.Pointer(&p[0]))), len: uint32(len(p)),
		msgFlags: unix.MSG_DONTWAIT | unix.MSG_NOSIGNAL, userData: uint64(r.queued),
	}
	r.queued++
}

// submit performs the queued sends, and returns how many of them, from the first, have a result. After an error the
// ring must be closed.
func (r *ring) submit() (taken int, err error) {
	queued := uintptr(r.queued)
	r.sqTail.Add(r.queued)
	r.queued = 0
	n, _, errno := syscall.RawSyscall6(unix.SYS_IO_URING_ENTER, uintptr(r.fd), queued, queued, ringEnterGetEvents, 0, 0)
	switch {
	case errno != 0:
		return 0, fmt.Errorf("io_uring_enter: %w", errno)
	case n < queued:
		return int(n), fmt.Errorf("io_uring_enter: took %d of %d sends", n, queued)
	}
	return int(n), nil
}

// nextResult returns the outcome of the send that was queued as number i, like sysSend.
func (r *ring) nextResult() (i, n int, errno syscall.Errno) {
	head := r.cqHead.Load()
	result := r.results[head&uint32(len(r.results)-1)]
	r.cqHead.Store(head + 1)
	if result.res < 0 {
		return int(result.userData), 0, syscall.Errno(-result.res)
	}
	return int(result.userData), int(result.res), 0
}

func (r *ring) close() {
	for _, m := range r.memory {
		if m != nil {
			_ = unix.Munmap(m)
		}
	}
	sysClose(r.fd)
}
