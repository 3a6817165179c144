package cli

import (
	"errors"
	"io/fs"
	"os/exec"
)

const noGateway = "gateways do not run on Windows: connect to another machine with --url https://HOST:PORT --token-file FILE"

// An owner is the user and the group that a file belongs to. They have no numbers here.
type owner struct{ uid, gid int }

func ownerOf(fs.FileInfo) owner { return owner{-1, -1} }

// gone reports whether a process of this machine has ended. No gateway has one here.
func gone(int) bool { return true }

func terminate(int) error { return errors.ErrUnsupported }

func detach(*exec.Cmd) {}
