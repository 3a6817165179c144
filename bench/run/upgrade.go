package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

// upgradeMargin is how long clients talk before and after an upgrade.
const upgradeMargin = 300 * time.Millisecond

// copyOf is the binary of an entrant that is upgraded.
func (b *Bench) copyOf(e *entrant) string { return b.bin(e.name + ".upgraded") }

// replaceCopy puts a new binary there. Only the bytes appended to it differ from the last.
func (b *Bench) replaceCopy(e *entrant) error {
	code, err := os.ReadFile(b.bin(e.program()))
	if err != nil {
		return err
	}
	next := b.copyOf(e) + ".new"
	if err := os.WriteFile(next, fmt.Append(code, time.Now().UnixNano()), 0o755); err != nil {
		return err
	}
	return os.Rename(next, b.copyOf(e))
}

// upgrade replaces the binary of e while a few of its clients talk. Every client must have an echo afterwards.
func (b *Bench) upgrade(ctx context.Context, e *entrant, o load.Options, s *Sample) error {
	if err := b.replaceCopy(e); err != nil {
		return err
	}
	talk, end := context.WithCancel(ctx)
	defer end()
	var upgrading sync.WaitGroup
	var failed error
	o.Duration, o.Extra = time.Minute, o.Extra/max(b.Scale, 1)
	o.Ready = func() {
		upgrading.Go(func() {
			defer end()
			time.Sleep(upgradeMargin)
			if failed = e.process.reload(ctx); failed == nil && !e.process.runs(b.copyOf(e)) {
				failed = errors.New("the gateway has reloaded, but runs the old binary")
			}
			time.Sleep(upgradeMargin)
		})
	}
	err := b.measureOnce(talk, o, s)
	upgrading.Wait()
	if err := errors.Join(failed, err); err != nil {
		return err
	}
	if stay := s.Result.Stay; stay.Lost+stay.Missing > 0 {
		return fmt.Errorf("the upgrade closed %d connections, and %d did not answer", stay.Lost, stay.Missing)
	}
	return nil
}

// runs reports whether the process executes the file at path.
func (p *process) runs(path string) bool {
	have, haveErr := os.Stat(fmt.Sprintf("/proc/%d/exe", p.cmd.Process.Pid))
	want, wantErr := os.Stat(path)
	return haveErr == nil && wantErr == nil && os.SameFile(have, want)
}
