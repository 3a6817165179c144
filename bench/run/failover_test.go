package run

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

func sampleFailover() *failover {
	return &failover{
		Machine: "on another machine", Node: "1.2.3",
		NoBackend: clusterStorms{Clients: []float64{2990, 3010, 3020}, Seconds: []float64{0.9, 0.7, 0.8}},
		Backend: load.Storms{Clients: 3000, Limit: 14 * time.Second, Rates: []int{230, 220, 231}, Cutoff: 50 * time.Second, Proxies: []load.StormProxy{
			{Name: "kzfast", Seconds: []float64{14.7, 14, 15}},
			{Name: "nginx", Seconds: []float64{50, 50, 50}, Failed: 1200},
			{Name: "HAProxy", Seconds: []float64{30, 30, 30}},
			{Name: "nginx", Setting: "limit_req", Seconds: []float64{14.7, 14.1, 14.9}},
			{Name: "HAProxy", Setting: "rate-limit sessions 230", Seconds: []float64{16, 16, 16}},
		}},
	}
}

var publishedFiles = []string{publishedFile, ratiosPage, readmePage, chartFile}

// copyOfPages returns a directory with the repository's published files.
func copyOfPages(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	for _, name := range publishedFiles {
		text, err := os.ReadFile(filepath.Join("../..", name))
		to := filepath.Join(root, name)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestPagesShowThePublishedData(t *testing.T) {
	root := copyOfPages(t)
	if err := Republish(root); err != nil {
		t.Fatal(err)
	}
	for _, name := range publishedFiles {
		if file(filepath.Join(root, name)) != file(filepath.Join("../..", name)) {
			t.Errorf("%s differs from what %s gives: run make bench BENCHFLAGS=-update", name, publishedFile)
		}
	}
}

func TestFailoverKeepsTheOtherRowsAndTheirMachine(t *testing.T) {
	root := copyOfPages(t)
	var before publication
	if err := errors.Join(readJSON(filepath.Join(root, publishedFile), &before), sampleFailover().publish(root)); err != nil {
		t.Fatal(err)
	}
	squeeze := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	wantAll(t, squeeze(file(filepath.Join(root, readmePage))), "as installed | 0.48× | HAProxy |", "backend | 1.00×, tie | tuned nginx |", "in 14.7 s", "0.80 s without a backend")
	page := squeeze(file(filepath.Join(root, ratiosPage)))
	wantAll(t, page, "| kzfast | none | 14.7 s (14.0–15.0) |", "| nginx | none | >50 s | below 0.29× | 1,200 |", "`rate-limit sessions 230`",
		"from 220 to 231", "0.80 s (0.70–0.90)", "Measured on another machine, Node 1.2.3.", "All other rows: "+squeeze(before.Provenance))
	for _, row := range before.Rows {
		wantAll(t, page, strings.Join(row.cells()[:2], " | "))
	}
}

func TestWeakFailoverIsNotPublished(t *testing.T) {
	for name, spoil := range map[string]func(*failover){
		"a busy machine": func(f *failover) { f.Busy = 0.2 },
		"too low a rate": func(f *failover) { f.Backend.Rates = []int{190} },
		"too high a rate": func(f *failover) {
			f.Backend.Proxies[3].Seconds, f.Backend.Proxies[4].Seconds = []float64{30}, []float64{30}
		},
	} {
		f := sampleFailover()
		if spoil(f); f.publish(copyOfPages(t)) == nil {
			t.Errorf("a storm with %s was published", name)
		}
	}
	for _, b := range []*Bench{{Rounds: 4}, {Rounds: 5, Scale: 10}} {
		if err := b.Failover(t.Context(), false, true, io.Discard); err == nil || !strings.Contains(err.Error(), "at least 5 rounds") {
			t.Errorf("%d rounds at scale %d: got %v, want a refusal", b.Rounds, b.Scale, err)
		}
	}
}

func TestFailoverRowTakesTheBetterPeerOfEachRound(t *testing.T) {
	f := sampleFailover()
	f.Backend.Proxies[1].Seconds, f.Backend.Proxies[2].Seconds = []float64{30, 50, 50}, []float64{50, 50, 30}
	if row := f.rows()[0]; row.Ratio.String() != "0.41×" || row.Peer != "HAProxy or nginx" {
		t.Errorf("%v to %s", row.Ratio, row.Peer)
	}
}
