package memory

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"

	sysmem "github.com/pbnjay/memory"
)

// A system has the limits that Linux enforces: the machine's memory and those of control groups.
type system struct {
	limit   int64 // the lowest of all limits
	machine int64
	meminfo string
	groups  []group
	files   reader
}

// find looks for the limits; proc is the mount point of procfs.
func (s *system) find(proc string) error {
	s.machine = int64(sysmem.TotalMemory())
	s.limit, s.meminfo = s.machine, filepath.Join(proc, "meminfo")
	groups, err := findGroups(proc)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, g := range groups {
		limit, limitErr := g.readLimit(&s.files)
		err = errors.Join(err, limitErr)
		if limitErr == nil { // even an unlimited group is tracked, since it may get a limit later
			s.groups, s.limit = append(s.groups, g), min(s.limit, limit)
		}
	}
	return err
}

// read returns the tightest limit. own is an estimate of what the process uses.
func (s *system) read(own, sockets int64) (Usage, error) {
	u, err := s.readMachine(own)
	if err != nil {
		return Usage{}, err
	}
	lowest := s.machine
	for _, g := range s.groups {
		limit, err := g.readLimit(&s.files)
		if err != nil {
			return Usage{}, err
		}
		lowest = min(lowest, limit)
		if limit >= s.machine {
			continue
		}
		used, err := g.readUsed(&s.files, sockets)
		if err != nil {
			return Usage{}, err
		}
		u = tighter(u, Usage{Source: ControlGroup, Limit: limit, Used: used})
	}
	s.limit = lowest
	return u, nil
}

// readMachine returns the machine's memory usage. If /proc/meminfo is hidden, as by systemd's ProcSubset=pid, it counts
// only this process.
func (s *system) readMachine(own int64) (Usage, error) {
	text, err := s.files.read(s.meminfo)
	if err != nil {
		return Usage{}, err
	}
	total, available := field(text, "MemTotal:")<<10, field(text, "MemAvailable:")<<10
	if total == 0 || !bytes.Contains(text, []byte("MemAvailable:")) {
		return Usage{Source: Machine, Limit: s.machine, Used: own}, nil
	}
	return Usage{Source: Machine, Limit: total, Used: total - available}, nil
}
