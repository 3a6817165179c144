//go:build linux

package harness

import (
	"errors"
	"net"
)

// Ended reports whether err is the end of a connection by the peer.
func Ended(err error) bool {
	var n net.Error
	return err != nil && !(errors.As(err, &n) && n.Timeout())
}
