//go:build unix

package takeover

import (
	"bufio"
	"io"
	"math"
	"syscall"
)

// A Spool is the file descriptor of an in-memory file. During an upgrade, the old process streams a large part of its
// snapshot into the file, so that it never has to hold that part on its heap.
type Spool int

// Write implements [io.Writer].
func (s Spool) Write(p []byte) (written int, err error) {
	for written < len(p) {
		n, err := syscall.Write(int(s), p[written:])
		if err != nil {
			return written, err
		}
		written += n
	}
	return written, nil
}

// ReadAt implements [io.ReaderAt].
func (s Spool) ReadAt(p []byte, offset int64) (read int, err error) {
	for read < len(p) {
		n, err := syscall.Pread(int(s), p[read:], offset+int64(read))
		if err != nil {
			return read, err
		}
		if n == 0 {
			return read, io.EOF
		}
		read += n
	}
	return read, nil
}

// Reader returns a new reader that starts at the beginning of s.
func (s Spool) Reader() io.Reader { return bufio.NewReader(io.NewSectionReader(s, 0, math.MaxInt64)) }
