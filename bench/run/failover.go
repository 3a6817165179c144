package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/bench/proc"
)

// minStormRounds is the fewest rounds of the failover storm that are published.
const minStormRounds = 5

// A failover is a measurement of the failover storm.
type failover struct {
	Machine   string // with the date, the commit and the peers' versions
	Node      string // version
	Busy      float64
	Backend   load.Storms
	NoBackend clusterStorms
}

// Failover measures the failover storm and writes its table to w. With publish, it also rewrites the pages, whose other rows stay.
// Without rounds it only builds and fetches.
func (b *Bench) Failover(ctx context.Context, build, publish bool, w io.Writer) error {
	if publish && (b.Rounds < minStormRounds || b.Scale > 1) {
		return fmt.Errorf("-update takes at least %d rounds of the failover storm, without -quick", minStormRounds)
	}
	b.FindCurrentPeers(ctx, build)
	machine := b.Describe(ctx)
	if publish && !machine.IsClean() {
		return ErrUncommitted
	}
	f := &failover{Machine: machine.summary(), Node: release.FindString(b.output(ctx, "node", "-v"))}
	if f.Node == "" || machine.releaseOf("nginx") == "" || machine.releaseOf("haproxy") == "" {
		return errors.New("the failover storm needs node, nginx and haproxy in PATH: apt install nodejs npm nginx haproxy")
	}
	end, err := b.setUpStandalone(ctx, build)
	if err != nil {
		return err
	}
	defer end()
	if build {
		if err := b.logged(ctx, "e2e", "go", "test", "-vet=off", "-c", "-o", b.bin("storm.test"), "./storm").Run(); err != nil {
			return fmt.Errorf("building e2e/storm: %w", err)
		}
	}
	if publish {
		if b.AwaitQuiet(ctx); b.busyBefore > 0 {
			return errors.New("the machine is busy")
		}
	}
	if err := b.measureFailover(ctx, f); err != nil || b.Rounds == 0 {
		return err
	}
	fmt.Fprint(w, "\n", f.section())
	if err := writeJSON(filepath.Join(b.Out, "failover.json"), f); err != nil || !publish {
		return err
	}
	return f.publish(b.Root)
}

func (b *Bench) measureFailover(ctx context.Context, f *failover) error {
	if err := proc.AdoptOrphans(); err != nil {
		return err
	}
	others := watchOthers()
	for round := range b.Rounds {
		if err := b.clusterStorm(ctx, &f.NoBackend); err != nil {
			return fmt.Errorf("the storm without a backend: %w", err)
		}
		b.say("round %d: kzfast without a backend: %.2f s", round+1, f.NoBackend.Seconds[round])
	}
	results := b.write("storms.json", "") // stays empty if the test is skipped
	cmd := b.logged(ctx, "e2e", b.bin("storm.test"), "-test.run", "^TestBenchRow$", "-test.v", "-row", results, "-nginx", b.nginxProgram(),
		"-haproxy", b.haproxyProgram(), "-rounds", strconv.Itoa(b.Rounds), "-clients", strconv.Itoa(stormClients/max(b.Scale, 1)))
	cmd.Env = append(os.Environ(), "KZFAST_BIN="+b.bin(own))
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("the storms on a backend: %w", err)
	}
	if b.Rounds == 0 {
		return nil
	}
	f.Busy = others()
	return readJSON(results, &f.Backend)
}

func (f *failover) publish(root string) error {
	if f.Busy > maxBusy {
		return fmt.Errorf("no table written: other processes used %.0f%% of two cores, and %.0f%% are allowed", 100*f.Busy, 100*maxBusy)
	}
	if !f.isTunedFairly() {
		return errors.New("no table written: the backend's speed varied so much that the rates were unfair to the tuned peers. Measure again")
	}
	return updatePublished(root, func(p *publication) { p.Failover = f })
}

// isTunedFairly reports whether the median rate would have let a peer match kzfast, and kept at least one near the backend's limit.
func (f *failover) isTunedFairly() bool {
	const nearLimit = 1.25
	s := f.Backend
	took := func(p load.StormProxy) float64 { return median(seriesOf(p.Seconds).sorted()) }
	return float64(s.Clients)/float64(slices.Sorted(slices.Values(s.Rates))[len(s.Rates)/2]) <= took(s.Proxies[0]) && slices.ContainsFunc(s.Proxies, func(p load.StormProxy) bool {
		return p.Setting != "" && took(p) <= max(nearLimit*s.Limit.Seconds(), took(s.Proxies[0]))
	})
}
