package engine

import (
	"os"
	"os/exec"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestRingStructuresHaveTheKernelsSizes(t *testing.T) {
	got := [...]uintptr{unsafe.Sizeof(ringParams{}), unsafe.Sizeof(ringRequest{}), unsafe.Sizeof(ringResult{})}
	if want := [...]uintptr{120, 64, 16}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A filter cannot be taken off, so the test runs itself in a process of its own.
func TestFilterThatKillsForIOUringIsNotProvoked(t *testing.T) {
	const child = "KZFAST_TEST_SECCOMP"
	if os.Getenv(child) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), child+"=1", sendModeVariable+"=")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_IO_URING_SETUP, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_KILL_PROCESS},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Skipf("no seccomp: %v", errno)
	}
	roundTrip(t, dial(t, listen(t, start(t, Options{}), echoSend.on).Addr()), []byte("alive"))
}

func TestRingThatFailsLosesNothing(t *testing.T) {
	e := start(t, Options{Sends: SendForcedRing})
	l := e.loop[0]
	if l.batch.ring == nil {
		t.Skip("io_uring is not available: it needs Linux 5.18, and containers often forbid it")
	}
	clients, conns := crowdOn(t, e, 3, funcs{})
	onLoop(t, l, func() {
		sysClose(l.batch.ring.fd)
		l.batch.ring.fd = -1
		for _, c := range conns {
			c.Write([]byte("whole"))
		}
	})
	for _, nc := range clients {
		wantRead(t, nc, []byte("whole"))
	}
	onLoop(t, l, func() {
		if l.batch.ring != nil {
			t.Error("the ring is still in use")
		}
	})
}
