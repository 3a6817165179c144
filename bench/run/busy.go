package run

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/kzfast/kzfast/bench/proc"
)

const (
	// maxBusy is the CPU time that other processes may use on a quiet machine, as a share of the two cores of a run.
	maxBusy   = 0.05
	usedCores = 2

	quietAttempts = 10 // of a second each
)

// watchOthers returns a function that tells how busy other processes have been since, in the unit of maxBusy.
// A machine that does not tell counts as busy.
func watchOthers() func() float64 {
	began := time.Now()
	before, errBefore := proc.OthersCPU(os.Getpid())
	return func() float64 {
		after, err := proc.OthersCPU(os.Getpid())
		if err != nil || errBefore != nil {
			return 1
		}
		return max(after-before, 0).Seconds() / time.Since(began).Seconds() / usedCores
	}
}

// AwaitQuiet waits briefly for a quiet second. Without one, all samples of the run count as taken on a busy machine.
func (b *Bench) AwaitQuiet(ctx context.Context) {
	var busy float64
	for range quietAttempts {
		others := watchOthers()
		time.Sleep(time.Second)
		if busy = others(); busy <= maxBusy || ctx.Err() != nil {
			return
		}
	}
	b.busyBefore = busy
	b.say("THE MACHINE IS BUSY: other processes use %.0f%% of two cores, so this run will write no table. Stop them and start again.", 100*busy)
}

// busyRows lists the rows during which other processes used more than maxBusy on average, and the highest average of any row.
func (r *Report) busyRows() (rows []string, highest float64) {
	for _, c := range contests() {
		var mean float64
		samples := slices.DeleteFunc(r.samplesOf(c.name), func(s Sample) bool { return s.Result == nil })
		for _, s := range samples {
			mean += s.Busy / float64(len(samples))
		}
		if highest = max(highest, mean); mean > maxBusy {
			rows = append(rows, c.name)
		}
	}
	return rows, highest
}
