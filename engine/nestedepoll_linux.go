package engine

import (
	"encoding/binary"
	"errors"
	"sync"

	"golang.org/x/sys/unix"
)

// canNestEpoll reports whether every event passes through the chain of epoll instances that [parking] needs. gVisor
// accepts the chain, but reports only the first event, so a parked loop would sleep forever.
var canNestEpoll = sync.OnceValue(func() bool {
	source, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return false
	}
	chain := []int{source}
	defer func() { closeAll(chain) }()
	for _, mode := range []uint32{unix.EPOLLET, 0, unix.EPOLLET} { // of a loop's poller, its gate and the netpoller
		epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
		if err != nil {
			return false
		}
		watched := chain[len(chain)-1]
		chain = append(chain, epoll)
		if unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, watched, &unix.EpollEvent{Events: unix.EPOLLIN | mode}) != nil {
			return false
		}
	}
	poller, netpoller := chain[1], chain[3]
	for range 2 {
		if _, err := unix.Write(source, binary.NativeEndian.AppendUint64(nil, 1)); err != nil || !takeEvent(netpoller) || !takeEvent(poller) {
			return false
		}
	}
	return true
})

// takeEvent reports whether epoll had an event ready.
func takeEvent(epoll int) bool {
	for {
		if n, err := unix.EpollWait(epoll, make([]unix.EpollEvent, 1), 0); !errors.Is(err, unix.EINTR) {
			return n == 1
		}
	}
}
