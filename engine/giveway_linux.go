package engine

import (
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Go's scheduler has no priorities, and asks the netpoller only when it has nothing else to run. So a TLS handshake
// checks the parked loops itself, between its expensive steps, and yields to those that have events.

// loopsPerCheck bounds the cost of one check. Checks rotate through the loops, and in a storm every processor makes
// them.
const loopsPerCheck = 8

// giveWay lets parked loops with pending events run before the caller, and reports whether there were any. Safe for any
// goroutine.
func (e *Engine) giveWay() bool {
	var (
		loops [loopsPerCheck]*parking
		fds   [loopsPerCheck]unix.PollFd
		n     int
	)
	first := e.nextCheck.Add(loopsPerCheck)
	for i := range uint32(min(len(e.loop), loopsPerCheck)) {
		if p := &e.loop[(first+i)%uint32(len(e.loop))].parking; p.asleep.Load() {
			loops[n], fds[n] = p, unix.PollFd{Fd: int32(p.poller), Events: unix.POLLIN}
			n++
		}
	}
	if n == 0 || !sysAnyReady(fds[:n]) {
		return false
	}
	var last *parking
	for i, p := range loops[:n] {
		if fds[i].Revents != 0 {
			last = p
			p.interrupt()
		}
	}
	polls := last.polls.Load()
	runtime.Gosched()
	if last.asleep.Load() && last.polls.Load() == polls { // one time in 61, the scheduler resumes the goroutine that has just yielded
		runtime.Gosched()
	}
	return true
}

// sysAnyReady is poll without a wait.
func sysAnyReady(fds []unix.PollFd) bool {
	var now unix.Timespec
	n, _, errno := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&fds[0])), uintptr(len(fds)), uintptr(unsafe.Pointer(&now)), 0, 0, 0)
	return errno == 0 && n > 0
}
