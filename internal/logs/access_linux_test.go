package logs

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// forbidChown makes chown fail on the calling goroutine, as SystemCallFilter=~@privileged does. Its thread ends with it.
func forbidChown(t *testing.T) {
	t.Helper()
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FCHOWN, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Skipf("needs seccomp: %v", err)
	}
	if _, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Skipf("needs seccomp: %v", errno)
	}
}

func TestRotationWithoutChownLosesNoLine(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "access.log")
	l, _ := New(io.Discard, "text", slog.LevelInfo)
	defer l.Close()
	if _, err := l.Access(path, false); err != nil {
		t.Fatal(err)
	}
	file := l.files[0].out
	defer file.close()
	if err := os.Truncate(path, maxAccessBytes); err != nil {
		t.Fatal(err)
	}
	forbidChown(t)
	const line = "the first line after the rotation\n"
	if _, err := io.WriteString(file, line); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); string(got) != line {
		t.Errorf("the new file has %.80q, want %q: %v", got, line, err)
	}
	if files, err := os.ReadDir(dir); len(files) != 2 {
		t.Errorf("%d files, want the old and the new one: %v", len(files), err)
	}
}
