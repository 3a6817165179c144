package logs

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"

	"github.com/kzfast/kzfast/internal/util/missing"
)

// ResumeAccess is [Log.Access] for a process whose clients are waiting: it neither fails nor blocks. resources opens the
// file in the background, and lines wait in the queue until then. If the previous process has left a pipe or a device for
// this target, they go there instead. pipe may be nil, and belongs to the log.
func (l *Log) ResumeAccess(target string, json bool, pipe *os.File, resources *missing.Resources) *AccessLog {
	if target == stdout {
		return NewAccessLog(batched{l.queue}, json)
	}
	ctx, cancel := context.WithCancel(context.Background())
	late := &lateFile{cancel: cancel}
	late.changed.L = &late.mu
	if pipe != nil {
		late.file = pipe
	}
	resources.Open(ctx, missing.Resource{
		Name:   "the access log",
		Remedy: "let the gateway write to that path, and start the reader if it is a pipe",
		Open:   func() error { return late.open(target) },
	})
	return l.addAccess(target, json, late)
}

// AccessPipes returns the access logs that are pipes or devices, by path. Their readers may exit when they are closed, so
// the next process has to inherit them.
func (l *Log) AccessPipes() map[string]*os.File {
	l.mu.Lock()
	defer l.mu.Unlock()
	pipes := make(map[string]*os.File)
	for _, a := range l.files {
		if pipe, ok := a.output().(*os.File); ok {
			pipes[a.path] = pipe
		}
	}
	return pipes
}

// A lateFile is the output of an access log that may not be open yet.
type lateFile struct {
	cancel context.CancelFunc // ends the attempts to open it

	mu      sync.Mutex
	changed sync.Cond
	file    io.WriteCloser // nil until there is one
	closed  bool
}

// open makes one attempt. It fails for a pipe without a reader.
func (f *lateFile) open(path string) error {
	opened, err := os.OpenFile(path, accessFlags|syscall.O_NONBLOCK, accessMode)
	if err != nil {
		return fmt.Errorf("access log: %w", explainPipe(err))
	}
	if pipe, ok := f.current().(*os.File); ok && isSameFile(pipe, opened) { // a switch could cut a line in two
		return opened.Close()
	}
	if unused := f.replace(outputOf(opened)); unused != nil {
		_ = unused.Close() // nothing is buffered
	}
	return nil
}

// replace makes next the output, and returns the one that is left over.
func (f *lateFile) replace(next io.WriteCloser) (unused io.WriteCloser) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return next
	}
	unused, f.file = f.file, next
	f.changed.Broadcast()
	return unused
}

func (f *lateFile) current() io.WriteCloser {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file
}

// Write waits until there is an output, as it would for a pipe that is full.
func (f *lateFile) Write(p []byte) (int, error) {
	f.mu.Lock()
	for f.file == nil && !f.closed {
		f.changed.Wait()
	}
	file := f.file
	f.mu.Unlock()
	if file == nil {
		return 0, os.ErrClosed
	}
	return file.Write(p)
}

// Close implements [io.Closer].
func (f *lateFile) Close() error {
	f.cancel()
	f.mu.Lock()
	f.closed = true
	f.changed.Broadcast()
	file := f.file
	f.mu.Unlock()
	if file == nil {
		return nil
	}
	return file.Close()
}

func isSameFile(a, b *os.File) bool {
	x, errX := a.Stat()
	y, errY := b.Stat()
	return errX == nil && errY == nil && os.SameFile(x, y)
}
