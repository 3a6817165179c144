package download

import (
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// devNull returns a file descriptor for writing to /dev/null, or -1 if it cannot be opened.
var devNull = sync.OnceValue(func() int {
	fd, _ := unix.Open(os.DevNull, unix.O_WRONLY|unix.O_CLOEXEC, 0)
	return fd
})

// prefetch waits until up to n bytes of f from offset are in the page cache, and returns how many. Sending them to
// /dev/null does that without a copy, whereas readahead(2) does not wait for the disk. It returns 0 for a file
// that is not local.
func prefetch(f *os.File, offset, n int64) (cached int64) {
	if !IsLocal(f) {
		return 0
	}
	_ = Control(f, func(fd int) error { // an error leaves cached at 0
		sent, err := unix.Sendfile(devNull(), fd, &offset, int(n))
		cached = int64(max(sent, 0))
		return err
	})
	return cached
}
