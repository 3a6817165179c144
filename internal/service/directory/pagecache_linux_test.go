package directory

import (
	"fmt"
	"path/filepath"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// denySyscall makes a system call fail for the rest of the calling goroutine, whose thread ends with it.
func denySyscall(t *testing.T, number uint32, errno unix.Errno) {
	t.Helper()
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: number, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) // without it the next call fails
	if _, _, err := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); err != 0 {
		t.Skipf("this machine lacks seccomp filters: %v", err)
	}
}

func TestFilesUnderASeccompFilter(t *testing.T) {
	t.Parallel()
	for name, number := range map[string]uint32{"openat2": unix.SYS_OPENAT2, "statx": unix.SYS_STATX, "preadv2": unix.SYS_PREADV2} {
		for _, errno := range []unix.Errno{unix.EPERM, unix.ENOSYS} {
			t.Run(name+" "+unix.ErrnoName(errno), func(t *testing.T) {
				dir := tree(t, map[string]string{"index.html": "app", "docs/a": ""})
				h := newHandler(t, Options{Dir: dir, Fallback: "index.html"})
				denySyscall(t, number, errno)
				for _, content := range []string{"first", "the second"} {
					writeAt(t, filepath.Join(dir, "docs/a"), content, testMtime)
					for i := range 4 {
						for path, want := range map[string]string{"/docs/a": content, fmt.Sprint("/docs/", i): "app"} {
							if got, _ := onLoop(t, h, path); got != want {
								t.Fatalf("%s: got %q, want %q", path, got, want)
							}
						}
					}
				}
			})
		}
	}
}

// /proc stands in for a network file system, where an open can block.
func TestLoopOpensNothingInARemoteBaseThatLinksToALocalFile(t *testing.T) {
	t.Parallel()
	dir := tree(t, map[string]string{"a.txt": "local"})
	h := newHandler(t, Options{Dir: "/proc/self", FollowLinks: true, DotFiles: true})
	if got, _ := onLoop(t, h, "/root"+dir+"/a.txt"); got != "local" {
		t.Fatalf("got %q", got)
	}
	if h.device.number.Load() != 0 {
		t.Error("loops may open files in the base")
	}
}
