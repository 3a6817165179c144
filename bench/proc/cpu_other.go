//go:build !linux

package proc

import "time"

func cpuTime(pid int) (time.Duration, error) {
	s, err := read(pid)
	return s.CPU, err
}

// AdoptOrphans has an effect only on Linux.
func AdoptOrphans() error { return nil }
