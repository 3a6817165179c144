package takeover

import (
	"os"
	"os/exec"
	"path/filepath"
)

// pathVariable names the environment variable that passes startPath to the new process. That process cannot verify the
// path, because after a rollback it leads to another binary. Older releases pass the variable on unchanged.
const pathVariable = "KZFAST_TAKEOVER_PATH"

var startPath = findStartPath()

// StartPath returns the absolute path by which the process was first started, with its symbolic links unresolved. It returns
// "" if that is not known.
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

// pathTo returns the absolute path that a shell finds for command, or "" if that does not lead to the file binary. A parent
// process may pass anything as the first argument.
func pathTo(binary, command string) string {
	path, _ := exec.LookPath(command) // LookPath returns the path even with exec.ErrDot
	path, _ = filepath.Abs(path)
	if target, err := filepath.EvalSymlinks(path); err != nil || target != binary {
		return ""
	}
	return path
}
