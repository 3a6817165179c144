package netif

import (
	"encoding/binary"
	"iter"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// maxBatchBytes is the most that the kernel sends at once, unless a single message is longer.
	maxBatchBytes = 32 << 10
	// maxDumps bounds how often a table is read while it keeps changing.
	maxDumps = 5
)

// batches pools the receive buffers, since a gateway reads two tables every few seconds for as long as it runs.
var batches = sync.Pool{New: func() any { return new([2 * maxBatchBytes]byte) }}

// readTable dumps a netlink table from the kernel, and returns the result of parse for each entry. parse must copy what
// it keeps. A dump may miss entries if the table changes meanwhile, so it is then repeated.
func readTable[T any](kind uint16, request []byte, parse func(entry []byte) T) (list []T, err error) {
	for range maxDumps {
		list = nil
		isComplete, err := dump(kind, request, func(entry []byte) { list = append(list, parse(entry)) })
		if isComplete || err != nil {
			return list, err
		}
	}
	return list, nil
}

func dump(kind uint16, request []byte, each func(entry []byte)) (isComplete bool, err error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return false, os.NewSyscallError("netlink socket", err)
	}
	defer func() { _ = unix.Close(fd) }()
	head := unix.NlMsghdr{Len: uint32(unix.SizeofNlMsghdr + len(request)), Type: kind, Flags: unix.NLM_F_REQUEST | unix.NLM_F_DUMP}
	message, _ := binary.Append(nil, binary.NativeEndian, head) // cannot fail for a fixed-size struct
	if err := unix.Sendto(fd, append(message, request...), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return false, os.NewSyscallError("netlink request", err)
	}
	buf := batches.Get().(*[2 * maxBatchBytes]byte)
	defer batches.Put(buf)
	isComplete = true
	for {
		batch, err := receive(fd, buf[:])
		if err != nil {
			return false, os.NewSyscallError("netlink response", err)
		}
		for _, m := range batch {
			isComplete = isComplete && m.Header.Flags&unix.NLM_F_DUMP_INTR == 0
			if m.Header.Type == unix.NLMSG_DONE || m.Header.Type == unix.NLMSG_ERROR {
				return isComplete, statusOf(m.Data)
			}
			each(m.Data)
		}
	}
}

func receive(fd int, buf []byte) ([]syscall.NetlinkMessage, error) {
	n, err := unix.Read(fd, buf)
	for err == unix.EINTR { //nolint:errorlint // a bare errno
		n, err = unix.Read(fd, buf)
	}
	if err != nil {
		return nil, err
	}
	return syscall.ParseNetlinkMessage(buf[:n])
}

// statusOf reads the message that ends a table, which begins with a negative errno or 0.
func statusOf(data []byte) error {
	if len(data) < 4 || binary.NativeEndian.Uint32(data) == 0 {
		return nil
	}
	return os.NewSyscallError("netlink request", syscall.Errno(-int32(binary.NativeEndian.Uint32(data))))
}

// attributes yields the type and the value of each attribute in b.
func attributes(b []byte) iter.Seq2[uint16, []byte] {
	return func(yield func(uint16, []byte) bool) {
		for rest := b; len(rest) >= unix.SizeofRtAttr; {
			size := int(binary.NativeEndian.Uint16(rest))
			if size < unix.SizeofRtAttr || size > len(rest) || !yield(binary.NativeEndian.Uint16(rest[2:]), rest[unix.SizeofRtAttr:size]) {
				return
			}
			rest = rest[min((size+unix.RTA_ALIGNTO-1)&^(unix.RTA_ALIGNTO-1), len(rest)):]
		}
	}
}
