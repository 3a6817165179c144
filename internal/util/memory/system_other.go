//go:build !linux

package memory

import (
	"errors"

	sysmem "github.com/pbnjay/memory"
)

// A system without control groups has one limit, the machine's memory. Only this process counts
// against it: macOS and FreeBSD fill free memory with caches, and page out before they kill.
type system struct {
	limit int64
}

func (s *system) find(string) error {
	s.limit = int64(sysmem.TotalMemory())
	return nil
}

func (s *system) read(own, _ int64) (Usage, error) {
	if s.limit == 0 {
		return Usage{}, errors.New("the size of the machine's memory is unknown")
	}
	return Usage{Source: Machine, Limit: s.limit, Used: own}, nil
}
