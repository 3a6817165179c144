package run

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Each server process runs a copy of its program. Processes that share a file also share the processor's caches, which
// saves them a few percent. And where a file lies in memory changes what its code costs, so each round has new copies.

// copyOf is the copy with the given name. That is usually a server's, and is what profilers show.
func (b *Bench) copyOf(name string) string { return filepath.Join(b.Out, "copies", name) }

// fromCopy returns a command that does the same as args, from a new copy of its program.
func (b *Bench) fromCopy(name string, args []string) ([]string, error) {
	program, err := exec.LookPath(args[0])
	if err != nil {
		return nil, err
	}
	command := slices.Concat([]string{b.copyOf(name)}, args[1:])
	switch {
	case program == b.fetchedHAProxy():
		return command, b.copyLauncher(name, program, filepath.Join(program, "../root/usr/sbin/haproxy"))
	case filepath.Base(program) == "nginx": // conda-forge's looks for its libraries relative to its own file
		libraries := "LD_LIBRARY_PATH=" + strings.TrimSuffix(filepath.Join(program, "../../lib")+":"+os.Getenv("LD_LIBRARY_PATH"), ":")
		command = append([]string{"env", libraries}, command...)
	}
	return command, b.renewCopy(name, program, "")
}

// renewCopy writes a copy of program anew, with suffix appended.
func (b *Bench) renewCopy(name, program, suffix string) error {
	code, err := os.ReadFile(program)
	if err != nil {
		return err
	}
	return b.writeCopy(name, append(code, suffix...))
}

// copyLauncher copies a script and the program that it starts.
func (b *Bench) copyLauncher(name, script, program string) error {
	text, err := os.ReadFile(script)
	if err != nil {
		return err
	}
	text = bytes.ReplaceAll(text, []byte(program), []byte(b.copyOf(name+".bin")))
	return errors.Join(b.writeCopy(name, text), b.renewCopy(name+".bin", program, ""))
}

// removeCopy frees the disk space of a copy that no later round replaces.
func (b *Bench) removeCopy(name string) {
	_ = os.Remove(b.copyOf(name))
	_ = os.Remove(b.copyOf(name + ".bin"))
}

// writeCopy makes a new file, so that a process that runs the old one is not disturbed.
func (b *Bench) writeCopy(name string, code []byte) error {
	path := b.copyOf(name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.RemoveAll(path)); err != nil {
		return err
	}
	return os.WriteFile(path, code, 0o755)
}
