//go:build darwin || dragonfly || freebsd || linux || openbsd

package fileutil

import (
	"errors"
	"sync"

	"golang.org/x/sys/unix"
)

// This file keeps immutable bytes in anonymous files, which Linux can send without a copy.
//
// Each file is also mapped, because the kernel finds pages faster by address than by offset. A socket keeps the pages
// that it has been given, so a file may be closed before they are sent. That would not be safe with pages of the Go
// heap.

// mappings has the content of each open [MemFile], by descriptor.
var mappings sync.Map

// A MemFile is the descriptor of a memory file.
type MemFile int

// MemFileContent returns the read-only mapping of fd, or nil if fd is not an open [MemFile]. It is valid until the file
// is closed.
func MemFileContent(fd int) []byte {
	found, _ := mappings.Load(fd)
	content, _ := found.([]byte)
	return content
}

// Close releases f. It must be called only once.
func (f MemFile) Close() error {
	content := MemFileContent(int(f))
	mappings.Delete(int(f)) // before the number can be reused
	return errors.Join(unix.Munmap(content), unix.Close(int(f)))
}
