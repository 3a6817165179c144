package access

import (
	"errors"
	"io/fs"
	"net"

	"github.com/kzfast/kzfast/internal/snapshot/inherit"
)

// A socketFile is a placeholder, since there is no admin socket on Windows.
type socketFile struct{ net.Listener }

// listenSocket fails: no gateway runs on Windows.
func listenSocket(string, *inherit.Listeners) (*socketFile, error) { return nil, errors.ErrUnsupported }

func (*socketFile) restore() (bool, error) { return false, errors.ErrUnsupported }

// othersMay reports false, since Windows files have no Unix permission bits.
func othersMay(fs.FileInfo) bool { return false }

// writable reports true. The result is irrelevant, since there is no admin socket on Windows.
func writable(string) bool { return true }
