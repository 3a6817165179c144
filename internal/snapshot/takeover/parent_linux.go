package takeover

import (
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// parentSignal is what this process gets when its parent ends; 0 for none. The kernel keeps it with
// the first thread, which initializes packages, and forgets it when another one calls execve.
var parentSignal = func() (signal int32) {
	_ = unix.Prctl(unix.PR_GET_PDEATHSIG, uintptr(unsafe.Pointer(&signal)), 0, 0, 0)
	return signal
}()

// keepParentSignal has this thread keep it over execve. undo is for when that fails.
func keepParentSignal() (undo func()) {
	runtime.LockOSThread()
	_ = unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(parentSignal), 0, 0, 0)
	return func() {
		_ = unix.Prctl(unix.PR_SET_PDEATHSIG, 0, 0, 0, 0)
		runtime.UnlockOSThread()
	}
}
