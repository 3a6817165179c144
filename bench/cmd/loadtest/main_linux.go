// Command loadtest is make bench: a load test that needs only Go, and prints one table.
// Run it in the folder bench. It writes only to bench/out.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/bench/run"
)

func main() {
	short := flag.Bool("short", false, "one brief round with fewer clients")
	build := flag.Bool("build", true, "build kzfast and the load generator first")
	flag.Parse()
	if err := loadTest(*short, *build); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func loadTest(short, build bool) error {
	root, err := filepath.Abs("..")
	if err != nil {
		return err
	}
	b := &run.Bench{
		Root: root, Out: filepath.Join(root, "bench", "out"), Log: os.Stderr, Procs: 1, Scale: 1,
		Rounds: 6, Warmup: 100 * time.Millisecond, Turn: 30 * time.Millisecond, Duration: 300 * time.Millisecond, Settle: 15 * time.Second,
		Limit: 210 * time.Second, // of five minutes; the rest is for compiling this command, and for the last round
	}
	if short {
		b.Rounds, b.Scale, b.Settle = 1, 10, 0
	}
	if b.ServerCPU, b.LoadCPU, err = allowedCPUs(); err != nil {
		return err
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer cancel()
	turn, err := run.TakeTurn()
	if err != nil {
		return err
	}
	defer turn.Close()
	return b.LoadTest(ctx, build, os.Stdout)
}

// allowedCPUs returns the first and the last CPU that this process may use. A container need not have CPU 0.
func allowedCPUs() (first, last int, err error) {
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(0, &set); err != nil {
		return 0, 0, fmt.Errorf("CPU affinity: %w", err)
	}
	var cpus []int
	for cpu := 0; len(cpus) < set.Count(); cpu++ {
		if set.IsSet(cpu) {
			cpus = append(cpus, cpu)
		}
	}
	return cpus[0], cpus[len(cpus)-1], nil
}
