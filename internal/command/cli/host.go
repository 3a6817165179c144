//go:build unix

package cli

import (
	"errors"
	"io/fs"
	"syscall"
)

const noGateway = "no gateway is running here: start one with kzfast run, or connect to another machine with --url"

// An owner is the user and the group that a file belongs to.
type owner struct{ uid, gid int }

func ownerOf(info fs.FileInfo) owner {
	s := info.Sys().(*syscall.Stat_t)
	return owner{int(s.Uid), int(s.Gid)}
}

// gone reports whether a process of this machine has ended.
func gone(pid int) bool { return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }

// terminate asks a process of this machine to shut down gracefully.
func terminate(pid int) error { return syscall.Kill(pid, syscall.SIGTERM) }

// detached makes a child process independent of this one's terminal and process group.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
