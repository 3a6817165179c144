package transport

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SilenceAfterDrops returns the time since the socket of t last accepted data, or 0 if it has never dropped a segment.
func SilenceAfterDrops(t Transport) (silence time.Duration) {
	_ = t.Control(func(fd int) error { // without a TCP socket there are no drops
		var memory [unix.SK_MEMINFO_VARS]uint32
		size := uint32(unsafe.Sizeof(memory))
		_, _, errno := unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
			uintptr(unsafe.Pointer(&memory)), uintptr(unsafe.Pointer(&size)), 0)
		if errno != 0 {
			return errno
		}
		if memory[unix.SK_MEMINFO_DROPS] == 0 {
			return nil
		}
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil {
			silence = time.Duration(info.Last_data_recv) * time.Millisecond
		}
		return err
	})
	return silence
}

// UnreadBytes returns the number of bytes in the socket of t, where they wait while the loop is busy.
func UnreadBytes(t Transport) (n int) {
	_ = t.Control(func(fd int) (err error) { // without a socket there are none
		n, err = unix.IoctlGetInt(fd, unix.SIOCINQ)
		return err
	})
	return n
}
