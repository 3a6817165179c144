//go:build unix

package unixsock

import (
	"io/fs"
	"os"
	"syscall"
)

// Inspect returns what would keep this process from connecting to path, as far as the file system shows it, or nil.
func Inspect(path string) *Fault {
	if IsAbstract(path) {
		if !hasAbstract {
			return ErrNoAbstract
		}
		return nil
	}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return faultOf(err)
	case info.Mode().Type() != fs.ModeSocket:
		return ErrNotStream
	}
	const writable = 2 // W_OK
	return faultOf(syscall.Access(path, writable))
}
