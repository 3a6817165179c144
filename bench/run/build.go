package run

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Build compiles or fetches the servers that take part. One that does not build is left out of the
// table with a line; the load generator and the floors are needed for everything.
func (b *Bench) Build(ctx context.Context) error {
	if err := b.buildOwn(ctx); err != nil {
		return err
	}
	bench := filepath.Join(b.Root, "bench")
	if b.Base != "" {
		b.attempt(ctx, otherCheckout, b.Base, "go", "build", "-o", b.bin(otherCheckout), "./cmd/kzfast")
	}
	if b.wanted(gnetServer) {
		b.attempt(ctx, gnetServer, filepath.Join(bench, "peers", gnetServer), "go", "build", "-trimpath", "-o", b.bin(gnetServer), ".")
	}
	if b.wanted("uwebsockets") {
		b.attempt(ctx, "uwebsockets", bench, "peers/uwebsockets/build", b.bin("uwebsockets"))
	}
	if b.wanted("original") {
		b.attempt(ctx, "original", b.Root, originalStart)
	}
	return nil
}

// buildOwn compiles the load generator, the floors and kzfast.
func (b *Bench) buildOwn(ctx context.Context) error {
	if err := os.MkdirAll(b.Out, 0o755); err != nil {
		return err
	}
	need := [][]string{
		{"go", "build", "-o", b.bin("load"), "./cmd/load"},
		{"go", "build", "-o", b.bin("origin"), "./cmd/origin"},
		{"go", "build", "-o", b.bin("grpcorigin"), "./cmd/grpcorigin"},
		{"go", "build", "-o", b.bin("floor-go"), "./floor/go"},
	}
	bench := filepath.Join(b.Root, "bench")
	if err := b.buildFloor(ctx); err != nil {
		return err
	}
	for _, args := range need {
		if err := b.compile(ctx, bench, args...); err != nil {
			return err
		}
	}
	if b.Binaries[own] == "" {
		b.attempt(ctx, "kzfast", b.Root, "go", "build", "-o", b.bin("kzfast"), "./cmd/kzfast")
	}
	return nil
}

// buildFloor compiles the floor in C, which is also the backend of proxies.
func (b *Bench) buildFloor(ctx context.Context) error {
	sources, err := filepath.Glob(filepath.Join(b.Root, "bench", "floor", "c", "*.c"))
	if err != nil {
		return err
	}
	return b.compile(ctx, b.Root, append([]string{"gcc", "-std=gnu23", "-O2", "-Wall", "-o", b.bin("floor-c")}, sources...)...)
}

func (b *Bench) wanted(server string) bool {
	return len(b.Servers) == 0 || slices.Contains(b.Servers, server) || slices.Contains(b.Servers, shownAs(server))
}

// attempt builds what the run can do without.
func (b *Bench) attempt(ctx context.Context, name, dir string, args ...string) {
	if err := b.compile(ctx, dir, args...); err != nil {
		if b.unbuilt == nil {
			b.unbuilt = map[string]error{}
		}
		b.unbuilt[name] = err
	}
}

func (b *Bench) compile(ctx context.Context, dir string, args ...string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	if text, err := cmd.CombinedOutput(); err != nil {
		lines := strings.Split(strings.TrimSpace(string(text)), "\n")
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, lines[0])
	}
	return nil
}
