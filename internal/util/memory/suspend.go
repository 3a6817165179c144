package memory

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// allowanceInterval is how often a suspension checks its allowance. A core allocates a few megabytes in that time.
const allowanceInterval = 10 * time.Millisecond

// Suspend turns the collector off until resume is called, or until the process has allocated allowance more bytes. It
// waits for a collection that is under way. It does nothing unless twice the allowance is free, so that a process
// near its memory limit is slow rather than killed. sockets is the number of its open sockets.
//
// resume collects before it turns the collector on: the heap is beyond its goal by then, so every goroutine that
// allocates would have to do the collector's work, event loops included.
func (p *Pacer) Suspend(allowance int64, sockets int) (resume func()) {
	meter, _ := NewMeter() // without control groups it reads the machine's memory
	usage, err := meter.Read(sockets)
	if err != nil {
		return func() {}
	}
	return p.suspend(allowance, usage.Free())
}

// SuspendAfter is like [Pacer.Suspend] for a process without sockets, but begins only once threshold more bytes are
// allocated. The threshold spares small workloads a fixed cost: if a collection ends during a suspension, the runtime
// moves its metadata to huge pages, which takes 2 MiB.
func (p *Pacer) SuspendAfter(threshold, allowance int64) (resume func()) {
	limit, done := allocated()+uint64(threshold), make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		awaitAllocated(limit, done)
		if allocated() >= limit {
			defer p.Suspend(allowance, 0)()
			<-done
		}
	})
	return func() {
		close(done)
		watcher.Wait()
	}
}

func (p *Pacer) suspend(allowance, free int64) (resume func()) {
	if free < 2*allowance {
		return func() {}
	}
	p.turnOff()
	limit, done := allocated()+uint64(allowance), make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		awaitAllocated(limit, done)
		p.turnOn()
	})
	return func() {
		runtime.GC()
		close(done)
		watcher.Wait()
	}
}

func (p *Pacer) turnOff() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.suspensions++; p.suspensions == 1 {
		p.percent = debug.SetGCPercent(-1)
	}
}

func (p *Pacer) turnOn() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.suspensions--; p.suspensions == 0 {
		debug.SetGCPercent(p.percent)
	}
}

// setPercent sets GOGC, at once or when the collector is on again.
func (p *Pacer) setPercent(percent int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.percent = percent; p.suspensions == 0 {
		debug.SetGCPercent(percent)
	}
}

// awaitAllocated returns when the process has allocated limit bytes since its start, or when done is closed.
func awaitAllocated(limit uint64, done <-chan struct{}) {
	tick := time.NewTicker(allowanceInterval)
	defer tick.Stop()
	for allocated() < limit {
		select {
		case <-done:
			return
		case <-tick.C:
		}
	}
}

func allocated() uint64 {
	sample := [...]metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample[:])
	return sample[0].Value.Uint64()
}
