//go:build linux

package fleets

import (
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

// BenchmarkFiveMembers keeps 500 clients connected to five members for five simulated minutes. The goal is 5 s.
func BenchmarkFiveMembers(b *testing.B) {
	for _, client := range []string{"ordinary", "library"} {
		b.Run(client, func(b *testing.B) {
			p := newPlan(parse(b, "fleets 1 members=5 affinity=auto client="+client))
			p.residents, p.finalPeriod, p.finalVisitors, p.meanGap = 500, 5*time.Minute-onset-learningTime, 0, time.Hour
			measure(b, func() scenario.Outcome { return world.Run(p.Seed, (&fleet{plan: p}).play) })
		})
	}
}

// BenchmarkFiftyMembers starts 50 members, lets one crash, and waits until the others have noticed. The goal is 60 s in 2 GB.
func BenchmarkFiftyMembers(b *testing.B) {
	s := parse(b, "membership 1 members=50 event=crash")
	measure(b, func() scenario.Outcome { return LargeFamily.Run(s) })
}

// measure reports the CPU time of each run, and the peak memory of the whole process.
func measure(b *testing.B, run func() scenario.Outcome) {
	kernel.Need(b)
	before := usage(b)
	for b.Loop() {
		for _, f := range run().Findings {
			b.Errorf("%s: %s", f.Symptom, f.Detail)
		}
	}
	after := usage(b)
	cpu := time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
	b.ReportMetric(cpu.Seconds()/float64(b.N), "cpu-s/op")
	b.ReportMetric(float64(after.Maxrss)/1024, "peak-MiB")
}

func usage(b *testing.B) (u syscall.Rusage) {
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return u
}

func parse(t testing.TB, text string) scenario.Scenario {
	_, s, err := scenario.Parse([]scenario.Family{Family, LargeFamily}, text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}
