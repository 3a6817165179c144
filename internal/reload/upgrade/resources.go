package upgrade

import (
	"fmt"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/memory"
	"github.com/kzfast/kzfast/internal/reload/dryrun"
	"github.com/kzfast/kzfast/internal/reload/inherit"
)

// CheckResources fails if the process lacks the memory or the file descriptors for an upgrade to next.
func CheckResources(e *engine.Engine, next *dryrun.Plan) error {
	if err := checkMemory(e, next); err != nil {
		return err
	}
	release, err := reserveFiles(e, snapshotFiles+e.NumLoops())
	if err == nil {
		release()
	}
	return err
}

// reserveFiles sets aside the descriptors that the new process needs beyond those of this one. Without them it would fail,
// and so would the return. more is for those that this process has yet to open.
func reserveFiles(e *engine.Engine, more int) (release func(), err error) {
	needed := upgradeFiles + upgradeFilesPerLoop*e.NumLoops() + more
	release, ok := inherit.Reserve(needed)
	if !ok {
		return nil, fmt.Errorf("too many open files: an upgrade needs %d more for a moment; raise the limit with prlimit, or drain the member first", needed)
	}
	return release, nil
}

// The descriptors that the new process opens while it still has those of the old one.
const (
	upgradeFiles        = 8
	upgradeFilesPerLoop = 2
)

// snapshotFiles are the descriptors that the old process opens for a snapshot, besides one for each loop.
const snapshotFiles = 8

// checkMemory fails if the kernel would kill the process during an upgrade to next.
func checkMemory(e *engine.Engine, next *dryrun.Plan) error {
	stats := e.Stats()
	meter, _ := memory.NewMeter() // without control groups it reads the machine's memory
	if usage, err := meter.ReadSystem(stats.Conns); err == nil {
		return checkFit(next, usage, stats)
	}
	return nil
}

// What an upgrade takes beyond the memory in use, in bytes.
const (
	upgradeBase      = 4 << 20
	upgradePerConn   = 1 << 10
	downgradePerConn = 5 << 10 // version 1 of the snapshot is built in memory, and read without a collector
	queuedCopies     = 3       // of each byte that waits for a slow peer
)

// checkFit returns an error if an upgrade to o needs more memory than is free.
func checkFit(next *dryrun.Plan, usage memory.Usage, stats engine.Stats) error {
	perConn := int64(upgradePerConn)
	if isDowngrade(next) {
		perConn = downgradePerConn
	}
	needed := upgradeBase + perConn*int64(stats.Conns) + queuedCopies*stats.Pending
	if usage.Limit == 0 || needed <= usage.Free() {
		return nil
	}
	return fmt.Errorf("not enough memory for an upgrade: %d connections need about %d MiB more for a moment (%v); raise the limit, or drain the member first",
		stats.Conns, (needed+1<<20-1)>>20, usage)
}

// isDowngrade reports whether the program of o reads only version 1 of the snapshot. It must then be given nothing that
// version 2 has added.
func isDowngrade(next *dryrun.Plan) bool { return next.Reads < 2 }
