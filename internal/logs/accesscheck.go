package logs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// CheckAccess returns the error that [Log.Access] would for target, as far as that can be known without a side effect. It
// creates no file, and opens no pipe, whose reader would take the close for the end of the log.
func CheckAccess(target string) error {
	if target == "" || target == stdout {
		return nil
	}
	if strings.HasPrefix(target, "/proc/") { // a gateway may open its own /proc/1/fd/1 where its rehearsal may not
		return nil
	}
	if err := checkWritable(target); err != nil {
		return fmt.Errorf("access log: %w; let the gateway write to that path, or change <kz:access.log>", err)
	}
	return nil
}

func checkWritable(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return checkCreatable(path)
	case err != nil:
		return err
	case info.Mode()&(fs.ModeNamedPipe|fs.ModeDevice) != 0:
		return mayWrite(path, false)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	return f.Close()
}

func checkCreatable(path string) error {
	if _, err := os.Readlink(path); err != nil {
		return mayWrite(filepath.Dir(path), true)
	}
	return nil // the file is created wherever the link leads
}

// CheckReader fails if target is a named pipe that the next process may wait for when it opens it: one that has no
// reader, or one that l cannot test because it does not hold it open.
func (l *Log) CheckReader(target string) error {
	if !IsNamedPipe(target) {
		return nil
	}
	if l.AccessPipes()[target] == nil {
		return fmt.Errorf("access log: the pipe %s is not open; start its reader, and reload with this release first", target)
	}
	f, err := os.OpenFile(target, os.O_WRONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("access log: %w; start the reader", explainPipe(err))
	}
	return f.Close()
}

// IsNamedPipe reports whether the target of an access log is one.
func IsNamedPipe(target string) bool {
	info, err := os.Stat(target)
	return target != stdout && err == nil && info.Mode()&fs.ModeNamedPipe != 0
}

// explainPipe adds what the kernel means by "no such device or address".
func explainPipe(err error) error {
	if errors.Is(err, syscall.ENXIO) {
		return fmt.Errorf("%w, as for a pipe without a reader", err)
	}
	return err
}
