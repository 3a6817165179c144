//go:build linux

package main

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/pprof"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// The parent's instructions to a worker. Scenarios and results have pipes of their own, because simulated code may print.
const (
	workerVariable  = "KZFAST_SIMULATE_WORKER"
	profileVariable = "KZFAST_SIMULATE_PROFILE"
	scenarioFD      = 3
	resultFD        = 4
)

// A result is a worker's answer to a scenario.
type result struct {
	scenario.Outcome
	CPU     time.Duration
	PeakRSS int64 // bytes, since the start of the worker
}

func isWorker() bool { return os.Getenv(workerVariable) != "" }

// serve is the main function of a worker.
func serve(families []scenario.Family) (status int) {
	if err := serveScenarios(families); err != nil {
		fmt.Fprintln(os.Stderr, "worker:", err)
		return exitError
	}
	return exitClean
}

func serveScenarios(families []scenario.Family) error {
	if name := os.Getenv(profileVariable); name != "" {
		file, err := os.Create(name)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	scenarios := gob.NewDecoder(os.NewFile(scenarioFD, "scenarios"))
	results := gob.NewEncoder(os.NewFile(resultFD, "results"))
	for {
		var s scenario.Scenario
		if err := scenarios.Decode(&s); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		f, err := scenario.Find(families, s.Family)
		if err != nil {
			return err
		}
		before, _ := usage()
		outcome := f.Run(s)
		after, peakRSS := usage()
		if err := results.Encode(result{outcome, after - before, peakRSS}); err != nil {
			return err
		}
	}
}

func usage() (cpu time.Duration, peakRSS int64) {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), int64(u.Maxrss) << 10
}
