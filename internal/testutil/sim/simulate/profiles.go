//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/google/pprof/profile"
)

// profiles merges the CPU profiles of all workers into one file.
type profiles struct {
	file string // empty if profiling is off

	mu    sync.Mutex
	parts []*profile.Profile
	err   error
}

// add reads the profile of a worker that has exited. It is safe for any goroutine.
func (p *profiles) add(file string) {
	if p.file == "" {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	data, err := os.ReadFile(file)
	if err == nil {
		var part *profile.Profile
		part, err = profile.ParseData(data)
		p.parts = append(p.parts, part)
	}
	p.err = errors.Join(p.err, err)
}

func (p *profiles) write() error {
	if p.err != nil {
		return fmt.Errorf("CPU profile: %w", p.err)
	}
	if len(p.parts) == 0 {
		return nil
	}
	merged, err := profile.Merge(p.parts)
	if err != nil {
		return fmt.Errorf("CPU profile: %w", err)
	}
	var data bytes.Buffer
	if err := merged.Write(&data); err != nil {
		return fmt.Errorf("CPU profile: %w", err)
	}
	return os.WriteFile(p.file, data.Bytes(), 0o644)
}
