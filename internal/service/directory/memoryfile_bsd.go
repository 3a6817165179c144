//go:build darwin || dragonfly || freebsd || openbsd

package directory

import (
	"errors"
	"os"
)

// newMemoryFile fails: the engine has no sendfile on these systems.
func newMemoryFile([]byte) (*os.File, error) { return nil, errors.ErrUnsupported }
