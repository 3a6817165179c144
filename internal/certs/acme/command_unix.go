//go:build unix

package acme

import (
	"os/exec"
	"syscall"
)

// cancelWithChildren gives cmd its own process group, and kills the whole group when the context of cmd ends.
func cancelWithChildren(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
