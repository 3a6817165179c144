package run

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// published returns the text of each page after r was written to an empty repository.
func published(t *testing.T, r *Report) (map[string]string, error) {
	t.Helper()
	root := t.TempDir()
	if err := os.MkdirAll(filepath.Join(root, filepath.Dir(goalsPage)), 0o755); err != nil {
		t.Fatal(err)
	}
	err := r.Publish(root, filepath.Join(root, ratiosPage))
	pages := map[string]string{}
	for _, page := range []string{ratiosPage, goalsPage, readmePage} {
		if text := file(filepath.Join(root, page)); text != "" {
			pages[page] = strings.Join(strings.Fields(text), " ")
		}
	}
	return pages, err
}

func againstBoth(row string, kzfast, busy float64) []Sample {
	samples := []Sample{costing(row, own, 1, kzfast), costing(row, "nginx", 1, 20), costing(row, "haproxy", 1, 10)}
	for i := range samples {
		samples[i].Busy = busy
	}
	return samples
}

func TestOneRunWritesThreePages(t *testing.T) {
	r := &Report{Samples: append(againstBoth("browser-page", 13, 0.03), againstBoth("browser-post", 9, 0)...)}
	r.Samples[5].Error = "wrong content"
	pages, err := published(t, r)
	if err != nil {
		t.Fatal(err)
	}
	wantAll(t, pages[ratiosPage], "-| | page over HTTP/2 | **1.30×** | HAProxy |", "| POST of 2 kB | failed |", "| event over HTTP/2 | not measured |", "at most 3.0%")
	wantAll(t, pages[readmePage], "| page over HTTP/2 | 0.65× | **1.30×** |")
	wantAll(t, pages[goalsPage], "| 0.65× | 1.30× | ≤ 0.95× the better peer | **missed** | 1 |", "| FAILED | ≤ 1× the better peer | FAILED |")
	if strings.Contains(pages[ratiosPage], "≤") {
		t.Errorf("goals on the users' page: %s", pages[ratiosPage])
	}
}

func TestBusyRowBlocksThePagesUntilMeasuredAgain(t *testing.T) {
	r := &Report{Machine: Machine{Commit: "first"}, Samples: append(againstBoth("browser-page", 8, 0), againstBoth("browser-post", 5, 0.2)...)}
	if pages, err := published(t, r); err == nil || !strings.HasSuffix(err.Error(), "ROW=browser-post") || len(pages) > 0 {
		t.Fatalf("got %v and %v, want a refusal that names the row", pages, err)
	}
	wantAll(t, headlineOf(r.Samples), "| 0.25× | 0.50× |", "**Busy machine**")
	for _, commit := range []string{"second", "third"} {
		path := filepath.Join(t.TempDir(), "table.json")
		r.Update(&Report{Machine: Machine{Commit: commit}, Samples: againstBoth("browser-post", 9, 0)})
		err := r.WriteJSON(path)
		if err == nil {
			r, err = ReadReport(path)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	pages, err := published(t, r)
	if err != nil || strings.Contains(pages[ratiosPage], "commit second") {
		t.Fatalf("got %v and %s", err, pages[ratiosPage])
	}
	wantAll(t, pages[ratiosPage], "| page over HTTP/2 | 0.80× |", "| POST of 2 kB | 0.90× |", "commit first", "commit third, nginx missing, HAProxy missing: `browser-post`.")
}

func TestFailedStageFailsOnlyItsRows(t *testing.T) {
	b := &Bench{Out: filepath.Join(t.TempDir(), "missing"), Log: io.Discard, Rounds: 1, Workloads: []string{"browser-page", "page"}}
	samples := b.runStages(t.Context())
	if len(samples) != 2 || samples[0].Workload != "browser-page" || samples[1].Workload != "page" || samples[0].Error == "" {
		t.Errorf("got %+v, want a failed sample from each stage", samples)
	}
}
