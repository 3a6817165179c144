package logs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// The flags and mode for opening an access log. With O_NONBLOCK, opening a pipe without a reader fails instead of
// blocking.
const (
	accessFlags = os.O_WRONLY | os.O_APPEND | syscall.O_NONBLOCK
	accessMode  = 0o640
)

// start opens the access log at startup or on a reload. An error makes the startup or reload fail. A pipe that has no
// reader yet is not an error, and is opened in the background.
func (o *accessOutput) start() error {
	err := o.open()
	if _, isStream := o.current(); err != nil && (isStream || isNamedPipe(o.path)) {
		if err = CheckAccess(o.path); err == nil {
			o.reopenInBackground()
		}
	}
	return err
}

// reopenInBackground retries reopen until the path is open. Lines go to the previous file meanwhile.
func (o *accessOutput) reopenInBackground() (firstResult <-chan error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stopRetrying()
	ctx, cancel := context.WithCancel(o.ctx)
	o.endRetry = cancel
	first := make(chan error, 1)
	o.resources.Open(ctx, o.resource(func() error {
		err := o.reopen()
		select {
		case first <- err:
		default:
		}
		return err
	}))
	return first
}

// stopRetrying ends reopenInBackground. The caller holds o.mu.
func (o *accessOutput) stopRetrying() {
	if o.endRetry != nil {
		o.endRetry()
		o.endRetry = nil
	}
}

func (o *accessOutput) isRetrying() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.endRetry != nil
}

// reopen is like open, but if the log was a regular file and opening fails, it tries to repair the path first.
func (o *accessOutput) reopen() error {
	err := o.open()
	if file, isStream := o.current(); err != nil && file != nil && !isStream && o.repair(err) {
		return o.open()
	}
	return err
}

// repair recreates a removed directory, or renames an empty file that logrotate has created for another user. It
// reports whether it repaired anything.
func (o *accessOutput) repair(cause error) bool {
	if errors.Is(cause, fs.ErrNotExist) {
		return os.MkdirAll(filepath.Dir(o.path), 0o755) == nil
	}
	info, err := os.Lstat(o.path)
	return errors.Is(cause, fs.ErrPermission) && err == nil && info.Mode().IsRegular() && info.Size() == 0 && backUp(o.path) == nil
}

// open opens the path anew, and sends all further lines there.
func (o *accessOutput) open() error {
	o.opening.Lock()
	defer o.opening.Unlock()
	if err := o.ctx.Err(); err != nil {
		return err
	}
	_, isStream := o.current()
	// Do not create a file while a reader is recreating its pipe.
	file, err := openAccess(o.path, !isStream && !o.awaitsReader)
	if err != nil {
		o.awaitsReader = o.awaitsReader || errors.Is(err, syscall.ENXIO)
		return fmt.Errorf("access log: %w", err)
	}
	o.awaitsReader = false
	info, err := file.Stat()
	closeOwn(o.replace(file, err == nil && !info.Mode().IsRegular()))
	return nil
}

// replace makes next the output. It returns the file to close: the previous one, or next if the log is closed.
func (o *accessOutput) replace(next *os.File, isStream bool) (unused *os.File) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ctx.Err() != nil {
		return next
	}
	o.stopRetrying()
	unused, o.file, o.isStream = o.file, next, isStream
	return unused
}

func openAccess(path string, create bool) (*os.File, error) {
	if standard := standardStream(path); standard != nil {
		setAppend(standard)
		return standard, nil
	}
	flags := accessFlags
	if create {
		flags |= os.O_CREATE
	}
	file, err := os.OpenFile(path, flags, accessMode)
	if err != nil {
		return nil, explainOpen(path, err)
	}
	blockUnlessPolled(file)
	return file, nil
}

// standardStream returns the standard output or error if path is a link to it, such as /dev/stdout, and otherwise nil.
// Opening it again fails for journald's socket, and a file would get two offsets whose lines overwrite each other.
func standardStream(path string) *os.File {
	if _, err := os.Readlink(path); err != nil {
		return nil
	}
	target, err := os.Stat(path)
	if err != nil {
		return nil
	}
	for _, standard := range []*os.File{os.Stdout, os.Stderr} {
		if info, err := standard.Stat(); err == nil && os.SameFile(info, target) {
			return standard
		}
	}
	return nil
}

// closeOwn closes f, unless it is nil or a standard stream.
func closeOwn(f *os.File) {
	if f != nil && f != os.Stdout && f != os.Stderr {
		_ = f.Close() // nothing is buffered
	}
}
