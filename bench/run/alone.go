package run

import (
	"errors"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/proc"
)

// aloneTurns keeps a server stopped outside its turns. After a storm, a server works off its queue or collects garbage, which
// would count as the latency of the next server on that core.
func aloneTurns(p *player, server int) (t turn, stop func()) {
	pids, err := proc.Tree(server)
	err = errors.Join(err, awaitIdle(pids), proc.Signal(pids, syscall.SIGSTOP))
	t = func(s *Sample) error {
		if err = errors.Join(err, proc.Signal(pids, syscall.SIGCONT), awaitIdle(pids)); err == nil {
			s.Result, err = p.play()
		}
		return errors.Join(err, awaitIdle(pids), proc.Signal(pids, syscall.SIGSTOP))
	}
	return t, func() {
		_ = proc.Signal(pids, syscall.SIGCONT)
		p.stop()
	}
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
