//go:build linux

package world

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// maxTempDirBytes leaves room for the path of an admin socket.
const maxTempDirBytes = 36

// isolate keeps the real process's environment, and what earlier worlds have left, from a new world. It returns the world's directory.
func isolate() (dir string, restore func()) {
	parent, err := filepath.Abs(os.TempDir())
	if err != nil || len(parent) > maxTempDirBytes {
		parent = "/tmp"
	}
	dir = testkit.Must(os.MkdirTemp(parent, "sim"))
	environment, zone, transport := os.Environ(), time.Local, http.DefaultTransport
	setEnvironment([]string{"TMPDIR=" + dir, "XDG_RUNTIME_DIR=" + dir})
	time.Local, http.DefaultTransport = time.UTC, transport.(*http.Transport).Clone()
	return dir, func() {
		setEnvironment(environment)
		time.Local, http.DefaultTransport = zone, transport
		_ = os.RemoveAll(dir) // it is temporary anyway
	}
}

func setEnvironment(variables []string) {
	os.Clearenv()
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		_ = os.Setenv(name, value) // the name has been valid before
	}
}
