package run

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// published returns the text of each page after r was written to an empty repository.
func published(t *testing.T, r *Report) (map[string]string, error) {
	t.Helper()
	root := t.TempDir()
	err := errors.Join(os.MkdirAll(filepath.Join(root, filepath.Dir(detailsPage)), 0o755), os.Mkdir(filepath.Join(root, "bench"), 0o755),
		writeJSON(filepath.Join(root, publishedFile), publication{Failover: sampleFailover()}))
	if err != nil {
		t.Fatal(err)
	}
	err = r.Publish(root, filepath.Join(root, ratiosPage))
	pages := map[string]string{}
	for _, page := range []string{ratiosPage, detailsPage, readmePage, chartFile} {
		if text := file(filepath.Join(root, page)); text != "" {
			pages[page] = strings.Join(strings.Fields(text), " ")
		}
	}
	return pages, err
}

func againstBoth(row string, kzfast, busy float64) []Sample {
	var samples []Sample
	for _, row := range []string{row, row + byH2load} {
		samples = append(samples, costing(row, own, 1, kzfast), costing(row, "nginx", 1, 20), costing(row, "haproxy", 1, 10))
	}
	for i := range samples {
		samples[i].Busy = busy
	}
	return samples
}

func TestOneRunWritesThreePages(t *testing.T) {
	r := &Report{Samples: append(againstBoth("browser-page", 13, 0.03), againstBoth("browser-post", 9, 0)...)}
	r.Samples[8].Error = "wrong content"
	pages, err := published(t, r)
	if err != nil {
		t.Fatal(err)
	}
	wantAll(t, pages[ratiosPage], "| **Proxy requests** | | | | page over HTTP/2 | **1.30×** | HAProxy |", "| POST of 2 kB | failed |", "| event over HTTP/2 | not measured |", "at most 3.0%")
	wantAll(t, pages[readmePage], "| page over HTTP/2 | **1.30×** | HAProxy |", "as installed | 0.48× | HAProxy |", "Of 3 rows in all, kzfast wins 1, ties 1 and loses 1.")
	wantAll(t, pages[chartFile], ">page over HTTP/2<", ">1.30× HAProxy<", ">0.48× HAProxy<")
	if err := xml.Unmarshal([]byte(pages[chartFile]), new(struct{})); err != nil {
		t.Errorf("the chart: %v", err)
	}
	wantAll(t, pages[detailsPage], "| 0.650× | 1.300× | 1 |", "| FAILED |")
	if strings.Contains(pages[ratiosPage], "≤") {
		t.Errorf("goals on the users' page: %s", pages[ratiosPage])
	}
}

func TestPublishedRatioIsThatOfTheWorseLoad(t *testing.T) {
	r := &Report{Samples: append(againstBoth("browser-page", 7, 0), againstBoth("browser-post", 7, 0)[:3]...)}
	r.Samples[4] = costing("browser-page"+byH2load, "nginx", 1, 7)
	r.Samples = append(r.Samples, costing("browser-script", own, 1, 12), costing("browser-script", secondLoad, 1, 10),
		costing("browser-script"+byH2load, own, 1, 10), costing("browser-script"+byH2load, secondLoad, 1, 10))
	pages, err := published(t, r)
	if err != nil {
		t.Fatal(err)
	}
	others, self, _ := strings.Cut(pages[ratiosPage], "Against our own servers")
	wantAll(t, others, "| page over HTTP/2 | 1.00×, tie | nginx |", "| POST of 2 kB | not measured |", "wins 1, ties 2 and loses 0")
	wantAll(t, self, "| compressed script of 900 kB | 1.20× | kzfast, precompressed |")
}

func TestUncommittedChangesBlockThePages(t *testing.T) {
	dirty := Machine{Commit: "first" + uncommitted}
	for _, r := range []*Report{{Machine: dirty}, {Reruns: []Rerun{{Machine: dirty}}}} {
		if pages, err := published(t, r); !errors.Is(err, ErrUncommitted) || len(pages) > 0 {
			t.Errorf("got %v and %v", pages, err)
		}
	}
}

func TestEveryRowHasAGroup(t *testing.T) {
	for _, row := range new(Report).ratioRows() {
		if row.group() < 0 {
			t.Errorf("%s is in no group", row.Name)
		}
	}
}

func TestBusyRowBlocksThePagesUntilMeasuredAgain(t *testing.T) {
	r := &Report{Machine: Machine{Commit: "first", Go: "go1.2.3"}, Samples: append(againstBoth("browser-page", 8, 0), againstBoth("browser-cookies", 5, 0.2)...)}
	if pages, err := published(t, r); err == nil || !strings.HasSuffix(err.Error(), "ROW=browser-cookies,browser-cookies-h2load") || len(pages) > 0 {
		t.Fatalf("got %v and %v, want a refusal that names the row", pages, err)
	}
	wantAll(t, headlineOf(r.Samples), "| 0.250× | 0.500× |", "**Busy machine**")
	for _, commit := range []string{"second", "third"} {
		path := filepath.Join(t.TempDir(), "table.json")
		r.Update(&Report{Machine: Machine{Commit: commit}, Samples: againstBoth("browser-cookies", 9, 0)})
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
	wantAll(t, pages[ratiosPage], "| page over HTTP/2 | 0.80× |", "| page with 4 kB of cookies | 0.90× |", "Go 1.2.3, commit first", "commit third, nginx missing, HAProxy missing: `browser-cookies`, `browser-cookies-h2load`.")
}

func TestFailedStageFailsOnlyItsRows(t *testing.T) {
	b := &Bench{Out: filepath.Join(t.TempDir(), "missing"), Log: io.Discard, Rounds: 1, Workloads: []string{"browser-page", "page"}}
	samples := b.runStages(t.Context())
	if len(samples) != 4 || samples[0].Workload != "browser-page" || samples[2].Workload != "page" || samples[0].Error == "" {
		t.Errorf("got %+v, want a failed sample from each stage", samples)
	}
}

func TestPartsOfOneCommitMakeOneTable(t *testing.T) {
	r := &Report{Samples: againstBoth("browser-post", 7, 0)}
	r.Update(&Report{Samples: againstBoth("browser-post-brief", 12, 0)})
	pages, err := published(t, r)
	if err != nil || len(r.Reruns) > 0 || strings.Contains(pages[ratiosPage], "brief") {
		t.Fatalf("got %v, reruns %v and %s", err, r.Reruns, pages[ratiosPage])
	}
	wantAll(t, pages[ratiosPage], "| POST of 2 kB | **1.20×** | HAProxy |")
}

func TestPagesLeadWithTheMissionAndShowTheWorstLosses(t *testing.T) {
	r := &Report{Samples: slices.Concat(
		againstBoth("new-websocket", 9, 0)[:3], roundsAt("new-websocket", twin, 9),
		againstBoth("calm-200", 14, 0)[:3], roundsAt("calm-200", twin, 15),
		againstBoth("browser-page", 12, 0), againstBoth("page", 30, 0), againstBoth("page-log", 20, 0),
		roundsAt("gnet-busy", own, 90), roundsAt("gnet-busy", twin, 90), roundsAt("gnet-busy", gnetServer, 10))}
	pages, err := published(t, r)
	if err != nil {
		t.Fatal(err)
	}
	const score = "Of 7 rows in all, kzfast wins 2, ties 1 and loses 4. Noise leaves 0 unresolved. 1 of 2 controls are within 3% of 1."
	wantAll(t, pages[readmePage], "| a browser's new WebSocket at a `proxy` | 0.90× |",
		"losses of all rows** | | | | page of 2 kB | **3.00×** | HAProxy | | page of 2 kB, with an access log | **2.00×** | HAProxy | "+
			"| message at 200 a second, one loop | **1.40×** | HAProxy | "+score)
	rest := pages[ratiosPage]
	for _, part := range []string{score, "**Lose a", "**Connect", "**Send messages", "**Broadcast", "**Hold", "**Proxy", "not counted", "| 9.00× | gnet's"} {
		var found bool
		if _, rest, found = strings.Cut(rest, part); !found {
			t.Fatalf("%q is missing or out of order in %s", part, pages[ratiosPage])
		}
	}
	if strings.Contains(pages[chartFile], "gnet") {
		t.Error("the chart shows our own server")
	}
}

func TestPagesLeadWithTheRowsOfAFailover(t *testing.T) {
	pages, err := published(t, &Report{Samples: againstBoth("new-websocket-http", 30, 0)[:3]})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"failover time, peers as installed", "failover time, peers tuned for the backend",
		"a browser's new WebSocket at a `proxy`", "a browser's new WebSocket at an `http.proxy`",
		"new WebSocket at a `proxy`, with 500 clients waiting", "new WebSocket at an `http.proxy`, with 500 clients waiting",
		"new WebSocket over TLS, with 500 clients waiting", "proxied WebSocket, from open to close", "new client, redirected to a member"}
	lead, _, _ := strings.Cut(pages[readmePage], "The worst losses")
	wantAll(t, lead, "at an `http.proxy` | **3.00×** | HAProxy |")
	for _, page := range []string{readmePage, ratiosPage} {
		var titles []string
		for _, row := range regexp.MustCompile(`\| ([^|]+) \| (not measured|[*0-9.]+×)`).FindAllStringSubmatch(pages[page], len(want)) {
			titles = append(titles, row[1])
		}
		if !slices.Equal(titles, want) {
			t.Errorf("%s begins with %q, want %q", page, titles, want)
		}
	}
}
