package process

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/kzfast/kzfast/internal/snapshot/takeover"
)

// runningProgram describes the executable of this process, or is nil if that is not known.
var runningProgram = func() os.FileInfo {
	info, err := os.Stat("/proc/self/exe")
	if err != nil {
		path, _ := os.Executable()
		info, _ = os.Stat(path)
	}
	return info
}()

// Program returns the path of the binary that an upgrade executes. If the running binary's file was replaced, as
// 'kzfast upgrade' does, it is that file. Otherwise it is the current target of the path by which the process was
// started.
func Program() (string, error) {
	path, err := os.Executable()
	if info, err := os.Stat(path); err == nil && !os.SameFile(info, runningProgram) {
		return path, nil
	}
	if start := takeover.StartPath(); start != "" {
		if target, err := filepath.EvalSymlinks(start); err == nil {
			return target, nil
		}
	}
	return path, err
}

// ProgramChanged reports whether [Program] is no longer the executable that runs.
func ProgramChanged() bool {
	path, _ := Program()
	next, err := os.Stat(path)
	if runningProgram == nil {
		return false
	}
	return err != nil || !os.SameFile(next, runningProgram)
}

// SetcapHint tells an operator how to let program bind ports below 1024.
func SetcapHint(program string) string {
	return fmt.Sprintf("run 'sudo setcap cap_net_bind_service=+ep %s'", program)
}
