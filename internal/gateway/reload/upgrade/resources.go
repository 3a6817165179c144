package upgrade

import (
	"fmt"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/memory"
)

// CheckResources fails if the process lacks the memory or the file descriptors for an upgrade.
func CheckResources(e *engine.Engine) error {
	if err := checkMemory(e); err != nil {
		return err
	}
	release, err := reserveFiles(e, snapshotFiles+e.NumLoops())
	if err == nil {
		release()
	}
	return err
}

// reserveFiles reserves the extra file descriptors that the new process needs, without which both the upgrade and its
// rollback would fail. more is the number of descriptors that this process will still open before the exec.
func reserveFiles(e *engine.Engine, more int) (release func(), err error) {
	needed := upgradeFiles + upgradeFilesPerLoop*e.NumLoops() + more
	release, ok := inherit.Reserve(needed)
	if !ok {
		return nil, fmt.Errorf("too many open files: an upgrade needs %d more for a moment; raise the limit with prlimit, or drain the member first", needed)
	}
	return release, nil
}

// These count the descriptors that the new process opens while it still holds those of the old one.
const (
	upgradeFiles        = 8
	upgradeFilesPerLoop = 2
)

// snapshotFiles is the number of descriptors that the old process opens to save its state, besides one for each event
// loop.
const snapshotFiles = 8

// checkMemory fails if the kernel would kill the process during an upgrade.
func checkMemory(e *engine.Engine) error {
	stats := e.Stats()
	meter, _ := memory.NewMeter() // If there is no cgroup, the meter reads the machine's memory.
	if usage, err := meter.ReadSystem(stats.Conns); err == nil {
		return checkFit(usage, stats)
	}
	return nil
}

// These estimate the extra memory that an upgrade needs, in bytes.
const (
	upgradeBase    = 4 << 20
	upgradePerConn = 1 << 10
	queuedCopies   = 3 // Each byte that is queued for a slow peer is copied this often.
)

// checkFit returns an error if an upgrade needs more memory than is free.
func checkFit(usage memory.Usage, stats engine.Stats) error {
	needed := upgradeBase + upgradePerConn*int64(stats.Conns) + queuedCopies*stats.Pending
	if usage.Limit == 0 || needed <= usage.Free() {
		return nil
	}
	return fmt.Errorf("not enough memory for an upgrade: %d connections need about %d MiB more for a moment (%v); raise the limit, or drain the member first",
		stats.Conns, (needed+1<<20-1)>>20, usage)
}
