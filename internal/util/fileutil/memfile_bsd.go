//go:build darwin || dragonfly || freebsd || openbsd

package fileutil

import "errors"

// NewMemFile fails: the engine has no sendfile on these systems.
func NewMemFile([]byte) (MemFile, error) { return -1, errors.ErrUnsupported }
