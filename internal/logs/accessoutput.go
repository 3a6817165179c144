package logs

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/kzfast/kzfast/internal/util/missing"
)

// An accessOutput appends to the file that the path of an access log referred to when it was last opened. A write that
// fails or stalls is treated as a missing resource: it raises an alarm and is retried, while later lines wait in the
// queue.
type accessOutput struct {
	path      string
	log       *slog.Logger
	resources *missing.Resources
	ctx       context.Context
	cancel    context.CancelFunc // ends all retries

	progress atomic.Int64 // whole lines that the Write in progress has written

	// Owned by the caller of Write.
	checkedEnd       bool        // the file has been checked for an unfinished last line
	afterFailedWrite fs.FileInfo // the file's state after a failed write, or nil
	warnedUnrotated  bool

	opening      sync.Mutex // held while the path is opened, which may block; taken before mu
	awaitsReader bool       // the last attempt to open the path found a pipe without a reader

	mu       sync.Mutex
	file     *os.File           // nil until the path has been opened
	isStream bool               // file is a pipe or a device
	endRetry context.CancelFunc // nil unless the path is being opened in the background
}

// newAccessOutput returns an output for path without opening it. It takes ownership of pipe, which may be nil.
func newAccessOutput(path string, pipe *os.File, log *slog.Logger, resources *missing.Resources) *accessOutput {
	o := &accessOutput{path: path, log: log, resources: resources, file: pipe, isStream: pipe != nil}
	o.ctx, o.cancel = context.WithCancel(context.Background())
	return o
}

func (o *accessOutput) resource(attempt func() error) missing.Resource {
	return missing.Resource{
		Name:   "the access log",
		Remedy: "let the gateway write to " + o.path + ", free space on its disk, or start the reader if it is a pipe",
		Open:   attempt,
	}
}

func (o *accessOutput) current() (file *os.File, isStream bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.file, o.isStream
}

// Write blocks until p, which holds whole lines, is written. It fails only after cancel.
func (o *accessOutput) Write(p []byte) (n int, err error) {
	next := o.resource(func() (err error) {
		n, err = o.writeOrReopen(p, n)
		o.progress.Store(int64(countLines(p[:n])))
		return err
	})
	defer o.progress.Store(0)
	for n < len(p) && err == nil {
		err = o.resources.Do(o.ctx, next)
	}
	return n, err
}

// writeOrReopen calls writeNext, and reopens the path if the file is missing or deleted, or the write fails.
func (o *accessOutput) writeOrReopen(p []byte, n int) (_ int, err error) {
	if o.prepare(len(p) - n) {
		if n, err = o.writeNext(p, n); err == nil {
			return n, nil
		}
	}
	if err := o.reopen(); err != nil {
		return n, err
	}
	return o.writeNext(p, n)
}

// prepare rotates a file that has no room for size more bytes. It reports false if there is no file, or it was deleted.
// A file that was only moved stays in use: logrotate is about to create its successor, and fails if that exists.
func (o *accessOutput) prepare(size int) bool {
	file, isStream := o.current()
	if file == nil || isStream {
		return file != nil
	}
	info, err := file.Stat() // other processes may append or truncate too
	if err != nil || isDeleted(info) {
		return false
	}
	if info.Size()+int64(size) > maxAccessBytes {
		o.rotate(file, info)
	}
	return true
}

// writeNext makes one write from p[n:], and returns the new offset. A line that a failed write has left incomplete is
// completed if the file is unchanged since, and otherwise written again in full.
func (o *accessOutput) writeNext(p []byte, n int) (int, error) {
	file, isStream := o.current()
	if !o.checkedEnd && !isStream && n == 0 {
		if err := o.endPartialLine(file); err != nil {
			return n, fmt.Errorf("access log: %w", err)
		}
	}
	o.checkedEnd = true
	if o.afterFailedWrite != nil && !isUnchanged(file, o.afterFailedWrite) {
		n = bytes.LastIndexByte(p[:n], '\n') + 1
	}
	next := p[n:]
	if isStream {
		next = atomicPrefix(next)
	}
	written, err := file.Write(next)
	if o.afterFailedWrite = nil; err != nil {
		o.afterFailedWrite, _ = file.Stat()
		err = fmt.Errorf("access log: %w", err)
	}
	return n + written, err
}

// endPartialLine ends a line that an earlier process has left unfinished in a regular file.
func (o *accessOutput) endPartialLine(file *os.File) (err error) {
	if endsInsideLine(o.path, file) {
		_, err = file.WriteString("\n")
	}
	return err
}

// endsInsideLine reports whether file ends without a newline. It reports false if path is unreadable, no longer refers
// to file, or is being appended to by another member.
func endsInsideLine(path string, file *os.File) bool {
	reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer closeOwn(reader)
	info, err := reader.Stat()
	if err != nil {
		return false
	}
	var last [1]byte
	_, err = reader.ReadAt(last[:], info.Size()-1)
	return err == nil && last[0] != '\n' && isUnchanged(file, info)
}

// close ends all retries, and closes the file.
func (o *accessOutput) close() {
	o.cancel()
	file, _ := o.current()
	closeOwn(file)
}

// pipeBuf is PIPE_BUF, the largest write to a pipe that Linux makes atomically, in bytes.
const pipeBuf = 4096

// atomicPrefix returns as many whole lines of p as can be written to a pipe atomically, and at least one. Neither
// another writer nor an exit can then tear a line.
func atomicPrefix(p []byte) []byte {
	end := bytes.LastIndexByte(p[:min(len(p), pipeBuf)], '\n')
	if end < 0 {
		end = bytes.IndexByte(p, '\n')
	}
	if end < 0 {
		return p
	}
	return p[:end+1]
}

func isUnchanged(f *os.File, before fs.FileInfo) bool {
	now, err := f.Stat()
	return err == nil && os.SameFile(now, before) && now.Size() == before.Size()
}
