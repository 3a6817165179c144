package run

import (
	"errors"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/bench/proc"
)

// aloneSide keeps a server stopped outside its turns. After a storm, a server works off its queue or collects garbage, which
// would count as the latency of the next server on that core.
func aloneSide(p *player, server int) *side {
	pids, err := proc.Tree(server)
	err = errors.Join(err, awaitIdle(pids), proc.Signal(pids, syscall.SIGSTOP))
	t := func() (*load.Result, error) {
		var r *load.Result
		if err = errors.Join(err, proc.Signal(pids, syscall.SIGCONT), awaitIdle(pids)); err == nil {
			r, err = p.play()
		}
		return r, errors.Join(err, awaitIdle(pids), proc.Signal(pids, syscall.SIGSTOP))
	}
	return &side{turn: t, stop: func() {
		_ = proc.Signal(pids, syscall.SIGCONT)
		p.stop()
	}}
}

// awaitIdle waits until the processes use less than a tenth of a core.
func awaitIdle(pids []int) error {
	const interval, attempts = 40 * time.Millisecond, 250
	for range attempts {
		before, firstErr := proc.CPU(pids)
		time.Sleep(interval)
		after, err := proc.CPU(pids)
		if err = errors.Join(firstErr, err); err != nil || after-before < interval/10 {
			return err
		}
	}
	return errors.New("the server stays busy without load")
}
