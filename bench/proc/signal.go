package proc

import (
	"errors"
	"syscall"
)

// Signal sends s to all the processes, even if that fails for some.
func Signal(pids []int, s syscall.Signal) (err error) {
	for _, pid := range pids {
		err = errors.Join(err, syscall.Kill(pid, s))
	}
	return err
}
