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

// CheckAccess returns the error that [Log.Access] would return for target, as far as that can be known without side
// effects. It creates no file, and opens no pipe, whose reader would take the close for the end of the log.
func CheckAccess(target string) error {
	if target == "" || target == stdout {
		return nil
	}
	// Skip paths such as /proc/1/fd/1: the gateway can open its own descriptors, even if the preflight process that
	// runs this check cannot.
	if strings.HasPrefix(target, "/proc/") {
		return nil
	}
	if standardStream(target) != nil {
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
	f, err := os.OpenFile(path, accessFlags, 0)
	if err != nil {
		return explainOpen(path, err)
	}
	return f.Close()
}

func checkCreatable(path string) error {
	if _, err := os.Readlink(path); err != nil {
		return mayWrite(filepath.Dir(path), true)
	}
	return nil // the file is created wherever the link leads
}

// isNamedPipe reports whether the target of an access log is a named pipe.
func isNamedPipe(target string) bool { return hasType(target, fs.ModeNamedPipe) }

// IsSocket reports whether the target of an access log is a socket, such as syslog's, which cannot be opened.
func IsSocket(target string) bool {
	return hasType(target, fs.ModeSocket) && standardStream(target) == nil
}

func hasType(target string, kind fs.FileMode) bool {
	info, err := os.Stat(target)
	return target != stdout && err == nil && info.Mode()&kind != 0
}

// explainOpen adds an explanation to err if path is a socket or a pipe without a reader, for which the kernel only says
// "no such device or address".
func explainOpen(path string, err error) error {
	switch {
	case IsSocket(path):
		return fmt.Errorf("%w, as for a socket; to reach syslog, log to stdout or to a named pipe", err)
	case errors.Is(err, syscall.ENXIO) && isNamedPipe(path):
		return fmt.Errorf("%w, as for a pipe without a reader", err)
	}
	return err
}
