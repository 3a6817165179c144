package takeover

import (
	"os"
	"os/exec"
	"path/filepath"
)

// pathVariable names the environment variable that passes [StartPath] to the new process of an upgrade. The new process
// trusts the value, because after a rollback the path legitimately leads to a different binary.
const pathVariable = "KZFAST_TAKEOVER_PATH"

var startPath = findStartPath()

// StartPath returns the absolute path by which the process was first started, with its symbolic links unresolved. It
// returns "" if that is not known.
func StartPath() string { return startPath }

func findStartPath() string {
	if path := os.Getenv(pathVariable); path != "" && os.Getenv(variable) != "" {
		return path
	}
	running, err := os.Executable()
	if err != nil || len(os.Args) == 0 {
		return ""
	}
	return pathTo(running, os.Args[0])
}

// pathTo returns the absolute path that a shell would find for command, or "" if that path does not resolve to binary.
// The check is needed because a parent process may pass anything as argv[0].
func pathTo(binary, command string) string {
	path, _ := exec.LookPath(command) // LookPath returns the path even with exec.ErrDot
	path, _ = filepath.Abs(path)
	if target, err := filepath.EvalSymlinks(path); err != nil || target != binary {
		return ""
	}
	return path
}
