package tasks

import "time"

// This file merges wake-ups. [Signal] merges those of one goroutine. [AfterAligned] aligns periodic work to the clock,
// so that an idle process wakes once for all of it.
//
// Each timer that fires by itself wakes three of the runtime's threads, which costs more than most periodic work does.
// Periods that divide one another, such as 250 ms and 1 s, share their wake-ups.
//
//	for due := tasks.AfterAligned(time.Second); ; due = tasks.AfterAligned(time.Second) {
//		<-due
//		...
//	}

// AfterAligned delivers the time at the next multiple of period on the wall clock. A multiple that is less than an
// eighth of period away is skipped, because a timer can fire just before its multiple when the wall clock is adjusted.
func AfterAligned(period time.Duration) <-chan time.Time {
	now := time.Now()
	return time.After(now.Add(period / 8).Truncate(period).Add(period).Sub(now))
}

// Signal wakes the goroutine that receives from c, unless a signal is pending already. It never blocks.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
