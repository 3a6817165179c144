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

// upgrade replaces the binary of e while a few of its clients talk. Every client must have an echo afterwards.
func (b *Bench) upgrade(ctx context.Context, e *entrant, o load.Options) (*load.Result, error) {
	if err := b.renewCopy(e.name, b.bin(e.program()), time.Now().String()); err != nil {
		return nil, err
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
			if failed = e.process.reload(ctx); failed == nil && !e.process.runs(b.copyOf(e.name)) {
				failed = errors.New("the gateway has reloaded, but runs the old binary")
			}
			time.Sleep(upgradeMargin)
		})
	}
	r, err := b.drive(talk, o)
	upgrading.Wait()
	if err := errors.Join(failed, err); err != nil {
		return nil, err
	}
	if stay := r.Stay; stay.Lost+stay.Missing > 0 {
		return nil, fmt.Errorf("the upgrade closed %d connections, and %d did not answer", stay.Lost, stay.Missing)
	}
	return r, nil
}

// runs reports whether the process executes the file at path.
func (p *process) runs(path string) bool {
	have, haveErr := os.Stat(fmt.Sprintf("/proc/%d/exe", p.cmd.Process.Pid))
	want, wantErr := os.Stat(path)
	return haveErr == nil && wantErr == nil && os.SameFile(have, want)
}
