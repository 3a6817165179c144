// Command bench measures kzfast against floors and peers and prints one table of
// ratios. Run it in the folder bench:
//
//	go run ./cmd/bench -summary -out ../BENCHMARKS.md
//	go run ./cmd/bench -headline -rounds 2
//	go run ./cmd/bench -tunnels
//	go run ./cmd/bench -quick -only kzfast,floor-c -workloads echo,echo-16k
//
// bench/README.md describes the workloads and the servers.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/run"
)

func main() {
	if err := command(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func command() error {
	b := &run.Bench{Log: os.Stderr}
	var headline, summary, tunnels, quick, list bool
	var only, workloads, out, stored string
	build := true
	flag.StringVar(&b.Root, "root", "..", "repository")
	flag.StringVar(&b.Base, "base", "", "another checkout, whose kzfast takes turns as the server base")
	flag.StringVar(&out, "out", "", "markdown `file` whose benchmark section is replaced; empty: print only")
	flag.StringVar(&stored, "json", "", "`file` for all samples; empty: bench/out/results.json")
	flag.BoolVar(&summary, "summary", false, "the headline table, then five minutes for a table of rates and memory")
	flag.BoolVar(&headline, "headline", false, "only the headline table of ratios and goals, from 20 short rounds: seven minutes")
	flag.StringVar(&b.HandshakeNginx, "handshake-nginx", "", "nginx `program` with ML-KEM for the headline's new TLS clients; empty: conda-forge's, by micromamba")
	flag.BoolVar(&tunnels, "tunnels", false, "reverse connectivity beside frp and chisel, instead of all else: three minutes")
	flag.BoolVar(&quick, "quick", false, "one round, short cells, a tenth of the idle connections: does it work?")
	flag.StringVar(&only, "only", "", "`servers` to measure, with commas; empty: all")
	flag.StringVar(&workloads, "workloads", "", "`workloads` to run, with commas; empty: all")
	flag.IntVar(&b.Rounds, "rounds", 5, "rounds; take 10 for a claim")
	flag.DurationVar(&b.Limit, "limit", 0, "time after which no cell begins, but those of the first round; 0 is none")
	flag.DurationVar(&b.Duration, "duration", 3*time.Second, "measured time of a cell")
	flag.DurationVar(&b.Warmup, "warmup", time.Second, "time before it")
	flag.DurationVar(&b.Settle, "settle", 3*time.Second, "wait before each memory reading")
	flag.IntVar(&b.Procs, "procs", 1, "GOMAXPROCS of the servers")
	flag.IntVar(&b.ServerCPU, "server-cpu", 0, "CPU the server is pinned to")
	flag.IntVar(&b.LoadCPU, "load-cpu", 1, "CPU of the load generator and the back ends")
	flag.BoolVar(&build, "build", true, "build everything first")
	flag.BoolVar(&list, "list", false, "list workloads and servers and exit")
	flag.Parse()
	if flag.NArg() > 0 {
		return fmt.Errorf("unknown argument %q", flag.Arg(0))
	}
	if list {
		show()
		return nil
	}
	var err error
	// The headline has its own defaults, also when it precedes the summary.
	rounds, duration := headlineRounds, headlineDuration
	if quick {
		rounds = 1
	}
	flag.Visit(func(f *flag.Flag) {
		switch f.Name {
		case "rounds":
			rounds = b.Rounds
		case "duration":
			duration = b.Duration
		}
	})
	switch {
	case headline && !tunnels:
		b.Servers = run.HeadlineServers()
	case tunnels && !quick:
		err = preset(map[string]string{"rounds": "5", "duration": "1200ms", "warmup": "200ms"})
	case summary && !tunnels:
		b.Summarize()
		err = preset(map[string]string{"limit": "5m20s", "rounds": "1000", "duration": "800ms", "warmup": "200ms", "settle": "2s"})
	case quick:
		b.Scale = 10
		err = preset(map[string]string{"rounds": "1", "duration": "1s", "warmup": "200ms", "settle": "300ms"})
	}
	if err != nil {
		return err
	}
	if b.Root, err = filepath.Abs(b.Root); err != nil {
		return err
	}
	if b.Base != "" {
		if b.Base, err = filepath.Abs(b.Base); err != nil {
			return err
		}
	}
	b.Out = filepath.Join(b.Root, "bench", "out")
	if only != "" {
		b.Servers = names(only)
	}
	if workloads != "" {
		b.Workloads = names(workloads)
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	turn, err := run.TakeTurn()
	if err != nil {
		return err
	}
	defer turn.Close()
	if tunnels {
		return measureTunnels(ctx, b, build, out, stored)
	}
	if build {
		if err := b.Build(ctx); err != nil {
			return err
		}
	}
	if headline || summary && only == "" && workloads == "" {
		h := *b
		h.Rounds, h.Duration = rounds, duration
		h.FindHandshakeNginx(ctx, build)
		if headline {
			return measureHeadline(ctx, &h, out, stored)
		}
		h.Servers, h.Workloads, h.Brief = nil, nil, false
		if err := measureHeadline(ctx, &h, out, ""); err != nil {
			return err
		}
	}
	return measure(ctx, b, summary, out, stored)
}

const (
	headlineRounds   = 20
	headlineDuration = 400 * time.Millisecond
)

func measureHeadline(ctx context.Context, b *run.Bench, out, stored string) error {
	r := &run.Report{Machine: b.Describe(ctx), Command: "go run ./cmd/bench " + strings.Join(os.Args[1:], " ")}
	var err error
	if r.Samples, err = b.RunHeadline(ctx); err != nil {
		return err
	}
	fmt.Println()
	r.WriteHeadline(os.Stdout)
	if err := r.WriteJSON(cmp.Or(stored, filepath.Join(b.Out, "headline.json"))); err != nil || out == "" {
		return err
	}
	return r.WriteHeadlineMarkdown(out)
}

func measure(ctx context.Context, b *run.Bench, summary bool, out, stored string) error {
	r := &run.Report{Machine: b.Describe(ctx), Command: "go run ./cmd/bench " + strings.Join(os.Args[1:], " ")}
	samples, err := b.Run(ctx)
	if len(samples) == 0 {
		return err
	}
	r.Samples, r.Rows = samples, run.Table(samples)
	fmt.Println()
	if summary {
		r.WriteSummary(os.Stdout)
	} else {
		r.WriteTable(os.Stdout)
	}
	if stored == "" {
		stored = filepath.Join(b.Out, "results.json")
	}
	if err := r.WriteJSON(stored); err != nil {
		return err
	}
	if err := r.WriteStat(strings.TrimSuffix(stored, ".json") + ".txt"); err != nil {
		return err
	}
	if out != "" && err == nil {
		return r.WriteMarkdown(out, summary)
	}
	return err
}

func measureTunnels(ctx context.Context, b *run.Bench, build bool, out, stored string) error {
	r := &run.Report{Machine: b.Describe(ctx), Command: "go run ./cmd/bench " + strings.Join(os.Args[1:], " ")}
	if build {
		if err := b.BuildTunnels(ctx); err != nil {
			return err
		}
	}
	var err error
	if r.Samples, err = b.RunTunnels(ctx); err != nil {
		return err
	}
	fmt.Println()
	r.WriteTunnels(os.Stdout)
	if err := r.WriteJSON(cmp.Or(stored, filepath.Join(b.Out, "tunnels.json"))); err != nil || out == "" {
		return err
	}
	return r.WriteTunnelsMarkdown(out)
}

// preset sets the flags that were not given on the command line.
func preset(values map[string]string) error {
	flag.Visit(func(f *flag.Flag) { delete(values, f.Name) })
	for name, value := range values {
		if err := flag.Set(name, value); err != nil {
			return err
		}
	}
	return nil
}

func names(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' })
}

func show() {
	for _, w := range run.Workloads() {
		fmt.Printf("%-18s %-8s %s\n", w.Name, w.Metric, w.Title)
	}
	fmt.Println()
	for _, s := range run.Servers() {
		fmt.Println(s.Name)
	}
}
