package run

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/bench/proc"
)

// Ratios are taken round by round, a client whose message is missing counts as lost, and neither a failure nor a missing
// peer looks like a figure.
func TestTunnelTable(t *testing.T) {
	busy := func(name string, round int, micros float64) Sample {
		s := cpu(name, round, micros)
		s.Workload = tunnelBusy
		return s
	}
	stay := func(name string, lost, missing int) Sample {
		return Sample{Workload: tunnelRestart, Server: name, Round: 1, Back: 250 * time.Millisecond, Result: &load.Result{Stay: &load.Stay{Lost: lost, Missing: missing}}}
	}
	r := &Report{Machine: Machine{Versions: []string{"frp: example.com/frp v0.1.2"}}, Samples: []Sample{
		busy("kzfast", 1, 10), busy("frp", 1, 30), busy("kzfast", 2, 20), busy("frp", 2, 80), busy("kzfast", 3, 30), busy("frp", 3, 60),
		busy("chisel", 1, 5), {Workload: tunnelBusy, Server: "chisel", Round: 2, Error: "wrong echo"},
		{Workload: tunnelIdle, Server: "frp", Round: 1, Result: &load.Result{Options: load.Options{Conns: 10}, Memory: &load.Memory{Held: proc.Memory{RSS: 50000}}}},
		stay("kzfast", 0, 0), stay("frp", 990, 10),
	}}
	path := filepath.Join(t.TempDir(), "B.md")
	if err := errors.Join(r.WriteTunnelsMarkdown(path), r.WriteTunnelsMarkdown(path)); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(file(path)), " ")
	for _, want := range []string{
		"| plain proxy | **kzfast** | kzfast, bytes | frp | chisel |",
		"busy | left out | 20 µs | left out | 60 µs (3.0 x) | FAILED |",
		"idle client | left out | left out | left out | 5.0 kB | left out |",
		"restart: clients lost of 1,000 | left out | 0 | left out | 1000 | left out |",
		"again after | left out | 0.25 s |", "in 3 rounds", "frp 0.1.2",
	} {
		if strings.Count(text, want) != 1 {
			t.Errorf("want once %q in\n%s", want, file(path))
		}
	}
}

func TestMissingTunnels(t *testing.T) {
	var said strings.Builder
	b := &Bench{Out: t.TempDir(), Log: &said, unbuilt: map[string]error{"frp": errors.New("no network")}}
	if err := os.WriteFile(b.bin("kzfast"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if cast, err := b.tunnelCast(t.Context()); err != nil || len(cast) != 3 {
		t.Errorf("got %v, %v; want those of kzfast", cast, err)
	}
	for _, want := range []string{"frp: left out: no network\n", "chisel: left out: "} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("no %q in\n%s", want, said.String())
		}
	}
	b.Servers = []string{"nginx"}
	if _, err := b.tunnelCast(t.Context()); err == nil {
		t.Error("nginx is taken for a tunnel")
	}
}

func TestTunnelPeersArePinned(t *testing.T) {
	for _, name := range tunnelPeers {
		if version := (&Bench{Root: "../.."}).toolVersion(name); !release.MatchString(version) {
			t.Errorf("%s has the version %q", name, version)
		}
	}
}
