package access

import (
	"errors"
	"io/fs"
	"net"

	"github.com/kzfast/kzfast/internal/reload/inherit"
)

// listenSocket fails: no gateway runs on Windows.
func listenSocket(string, *inherit.Listeners) (net.Listener, func(), error) {
	return nil, nil, errors.ErrUnsupported
}

// othersMay is not known: files have no such modes here, and this one is meant for another machine.
func othersMay(fs.FileInfo) bool { return false }

// writable is not asked: there are no sockets.
func writable(string) bool { return true }
