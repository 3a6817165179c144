//go:build !unix

package acme

import "os/exec"

// cancelWithChildren does nothing: on these systems only the command-line tools run, and they start no DNS command.
func cancelWithChildren(*exec.Cmd) {}
