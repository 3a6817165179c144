package run

import (
	"strings"
	"testing"
)

// TestSummary: figures of others come from the ratios within the rounds, and who did not take part is not spoken of.
func TestSummary(t *testing.T) {
	of := func(workload, server string, round int, perMillion float64) Sample {
		s := cpu(server, round, perMillion)
		s.Workload = workload
		return s
	}
	r := &Report{Samples: []Sample{
		of("proxy", "kzfast-ws", 1, 20), of("proxy", "nginx", 1, 10), of("proxy", "original", 1, 90),
		of("proxy", "kzfast-ws", 2, 40), of("proxy", "nginx", 2, 20),
		of("proxy", "kzfast-ws", 3, 25), {Workload: "proxy", Server: "nginx", Round: 3, Error: "wrong echo"},
		of("redirect", "kzfast", 1, 50), of("redirect", "original", 1, 600),
	}}
	var s strings.Builder
	r.WriteSummary(&s)
	text := s.String()
	for _, want := range []string{
		"**40,000 messages per second**: 4.5 times as many as KAAZING Gateway 5.6.2 and 0.50 times as many as nginx.\n",
		"**20,000 clients per second**, 12 times as many as KAAZING Gateway 5.6.2.\n",
		"| messages proxied    | 40,000     | 8,900   | 80,000 |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if strings.Contains(text, "An idle proxied client") {
		t.Errorf("it speaks of memory, which was not measured:\n%s", text)
	}
	for l := range strings.Lines(text) {
		if strings.HasPrefix(l, "|") && len(strings.TrimSuffix(l, "\n")) > 100 {
			t.Errorf("%d columns: %s", len(l)-1, l)
		}
	}
}

// The original's rates are lower bounds as long as its Java compiles.
func TestSummaryOfWarmingJava(t *testing.T) {
	for _, c := range []struct {
		last    float64
		warming bool
	}{{30, true}, {85, false}} {
		r := &Report{}
		for i, f := range []float64{100, 90, c.last} {
			for server, cost := range map[string]float64{"kzfast-ws": 20, "original": f} {
				s := cpu(server, i+1, cost)
				s.Workload = "proxy"
				r.Samples = append(r.Samples, s)
			}
		}
		var s strings.Builder
		r.WriteSummary(&s)
		if got := strings.Contains(s.String(), "lower bounds"); got != c.warming {
			t.Errorf("costs of 100, 90 and %v: warned %v, want %v", c.last, got, c.warming)
		}
	}
}

// TestSummaryNamesReleases: figures of others mean little without.
func TestSummaryNamesReleases(t *testing.T) {
	r := &Report{Machine: Machine{Commit: "abc", Versions: []string{"nbio: github.com/lesismal/nbio v1.6.8, x v0.1.2", "nginx: nginx version: nginx/1.22.1", "caddy: v2.11.2 h1:iOlpsSiSKqEW="}}}
	if got := r.summary(); !strings.Contains(got, "commit abc, nginx 1.22.1, Caddy 2.11.2, nbio (Go) 1.6.8.") {
		t.Errorf("got %s", got)
	}
}

func TestTwoDigits(t *testing.T) {
	for _, c := range []struct {
		f    float64
		want string
	}{{0, "-"}, {0.0512, "0.051"}, {0.969, "0.97"}, {0.996, "1.00"}, {4.24, "4.2"}, {9.96, "10"}, {36.2, "36"}, {651, "650"}, {46_700, "47,000"}, {1_049_000, "1,000,000"}} {
		if got := twoDigits(c.f); got != c.want {
			t.Errorf("%v: got %q, want %q", c.f, got, c.want)
		}
	}
}
