package access

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ErrBusy says that another gateway has the socket.
var ErrBusy = errors.New("in use by another gateway")

// SocketPath is where the gateway of a configuration listens for its operators, unless
// the configuration says otherwise.
func SocketPath(config string) string {
	sum := sha256.Sum256([]byte(config))
	name := strings.TrimSuffix(filepath.Base(config), filepath.Ext(config))
	return filepath.Join(SocketFolder(), fmt.Sprintf("%.40s-%x.sock", name, sum[:4]))
}

// SocketFolder has the sockets of the gateways that this user runs: the usual one, unless he can only write to
// that for temporary files, as in a container whose user is anybody.
func SocketFolder() string {
	dir, spare := "", filepath.Join(os.TempDir(), fmt.Sprintf("kzfast-%d", os.Getuid()))
	if run := os.Getenv("XDG_RUNTIME_DIR"); run != "" {
		dir = filepath.Join(run, "kzfast")
	} else if os.Getuid() == 0 {
		dir = "/run/kzfast"
	}
	if dir == "" || !writable(dir) && writable(spare) {
		return spare
	}
	return dir
}
