package download

import (
	"os"

	"golang.org/x/sys/unix"
)

// Control calls fn with the descriptor of f, which stays open meanwhile even if another goroutine closes f.
func Control(f *os.File, fn func(fd int) error) error {
	c, err := f.SyscallConn()
	if err != nil {
		return err
	}
	if failed := c.Control(func(fd uintptr) { err = fn(int(fd)) }); failed != nil {
		return failed
	}
	return err
}

// duplicate returns another descriptor of f.
func duplicate(f *os.File) (own *os.File, err error) {
	err = Control(f, func(fd int) error {
		fd, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		if err == nil {
			own = os.NewFile(uintptr(fd), f.Name())
		}
		return err
	})
	return own, err
}
