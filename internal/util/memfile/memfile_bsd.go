//go:build darwin || dragonfly || freebsd || openbsd

package memfile

import "errors"

// New fails: the engine has no sendfile on these systems.
func New([]byte) (File, error) { return -1, errors.ErrUnsupported }
