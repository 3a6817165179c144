package access

import (
	"errors"
	"io/fs"
	"net"

	"github.com/kzfast/kzfast/internal/reload/inherit"
)

// A socketFile does not exist on Windows.
type socketFile struct{ net.Listener }

// listenSocket fails: no gateway runs on Windows.
func listenSocket(string, *inherit.Listeners) (*socketFile, error) { return nil, errors.ErrUnsupported }

func (*socketFile) restore() (bool, error) { return false, errors.ErrUnsupported }

// othersMay is not known: files have no such modes here, and this one is meant for another machine.
func othersMay(fs.FileInfo) bool { return false }

// writable is not asked: there are no sockets.
func writable(string) bool { return true }
