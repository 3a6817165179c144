//go:build !linux

package access

import (
	"errors"
	"net"
)

// ListenForProbes fails, because only Linux has abstract sockets.
func ListenForProbes(string) (net.Listener, error) { return nil, errors.ErrUnsupported }

// FindProbes always returns "", because only Linux has abstract sockets.
func FindProbes(string) string { return "" }
