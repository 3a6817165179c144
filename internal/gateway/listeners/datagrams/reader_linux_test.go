package datagrams

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// pollersOf counts the epoll instances of this process that watch the socket fd, under any descriptor.
func pollersOf(t *testing.T, fd int) (n int) {
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		t.Error(err)
	}
	for _, path := range testkit.Must(filepath.Glob("/proc/self/fdinfo/*")) {
		info, _ := os.ReadFile(path) // The descriptor may have been closed since.
		n += strings.Count(string(info), fmt.Sprintf(" ino:%x ", stat.Ino))
	}
	return n
}

// Go's netpoller must not watch the socket, and the poller that a new process inherits must not either.
func TestOnlyTheLoopWatchesTheSocket(t *testing.T) {
	r := newRig(t, 2)
	r.settled(func() {
		if n := pollersOf(t, r.Conn.FD()); n != 1 {
			t.Errorf("%d pollers watch the socket, want 1", n)
		}
	})
	r.Hold()
	r.settled(func() {
		if n := pollersOf(t, r.Conn.FD()); n != 0 {
			t.Errorf("%d pollers watch the held socket", n)
		}
	})
}
