package run

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// A question is what somebody asks who chooses a gateway, with the workload that answers it.
type question struct {
	row      string
	workload string
	own      string // kzfast in it
	means    string
}

var (
	proxied     = question{"messages proxied", "proxy", "kzfast-ws", "round trips through the proxy to a WebSocket backend"}
	redirected  = question{"clients redirected", "redirect", "kzfast", "new connections redirected to another member, as in a failover"}
	idleProxied = question{"idle, proxied", "idle-proxy", "kzfast-ws", "the same, including the backend connection"}

	questions = []question{
		{"messages echoed", "echo", "kzfast", "125-byte messages from 1,000 clients, echoed by the server itself"},
		proxied,
		{"proxied over TLS", "echo-tls", "kzfast-ws", "the same, with TLS 1.3 to the clients"},
		{"proxied, cluster", "public", "kzfast-cluster", "the same, at the public address of three members; nginx and HAProxy balance over three backends"},
		redirected,
		{"pages proxied", "page", "kzfast", "2 kB HTTP responses from a backend, over 50 keep-alive connections"},
		{"files served", "file", "kzfast", "the same response, from a directory"},
		{"idle, echo", "idle", "kzfast", "memory per idle WebSocket, excluding the kernel's"},
		idleProxied,
		{"idle, cluster", "idle-public", "kzfast-cluster", "the same, at the public address of three members"},
	}
)

// contenders are the columns of the summary: a server's name and what a reader calls it, in a sentence and above its column.
var contenders = []struct{ server, title, column string }{
	{"original", "KAAZING Gateway 5.6.2", "KAAZING"},
	{"nginx", "nginx", "nginx"},
	{"haproxy", "HAProxy", "HAProxy"},
	{"caddy", "Caddy", "Caddy"},
	{"uwebsockets", "uWebSockets (C++)", "uWebSockets"},
	{"nbio", "nbio (Go)", "nbio"},
}

// Summarize makes b the run that [Report.WriteSummary] needs.
func (b *Bench) Summarize() {
	for _, c := range contenders {
		b.Servers = append(b.Servers, c.server)
	}
	for _, q := range questions {
		b.Workloads = append(b.Workloads, q.workload)
		if !slices.Contains(b.Servers, q.own) {
			b.Servers = append(b.Servers, q.own)
		}
	}
	b.Brief = true
}

// answers reports whether a server is asked a question by w: kzfast once, in the part that the others play.
func answers(w Workload, server string) bool {
	return slices.ContainsFunc(questions, func(q question) bool {
		return q.workload == w.Name && (server == q.own || !strings.HasPrefix(server, "kzfast"))
	})
}

// An answer has a figure for each server that took part: connections or messages a second of one core, or bytes.
// kzfast's is its median. That of another is kzfast's times the median of the rounds' ratios, so that all are as if taken
// at one time.
type answer map[string]float64

func (r *Report) answer(q question) answer {
	w, of := r.samples(q.workload)
	own := row(w, q.own, of[q.own], nil).Figure
	a := answer{"kzfast": own}
	for _, c := range contenders {
		a[c.server] = own * row(w, c.server, of[c.server], of[q.own]).Ratio
	}
	for name, f := range a {
		if f == 0 {
			delete(a, name)
		} else if w.Metric == CPU {
			a[name] = 1e6 / f
		}
	}
	return a
}

// samples gives a workload and what each server did in it.
func (r *Report) samples(workload string) (w Workload, of map[string][]Sample) {
	work := Workloads()
	of = map[string][]Sample{}
	for _, s := range r.Samples {
		if s.Workload == workload {
			of[s.Server] = append(of[s.Server], s)
		}
	}
	return work[slices.IndexFunc(work, func(w Workload) bool { return w.Name == workload })], of
}

// WriteSummary writes three sentences, one table that fits a terminal, and its legend.
func (r *Report) WriteSummary(w io.Writer) {
	say := func(q question, text string, unit float64, other func(f, own float64) string) {
		a := r.answer(q)
		own, ok := a["kzfast"]
		if !ok {
			return
		}
		var others []string
		for _, c := range contenders {
			if f, ok := a[c.server]; ok {
				others = append(others, other(f, own)+" "+c.title)
			}
		}
		fmt.Fprintf(w, text+"%s.\n", twoDigits(own/unit), list(others))
	}
	rate := func(f, own float64) string { return twoDigits(own/f) + " times as many as" }
	say(proxied, "On one core, kzfast proxies **%s messages per second**", 1, rate)
	say(redirected, "It redirects **%s clients per second**", 1, rate)
	say(idleProxied, "An idle proxied client takes **%s kB of memory**", 1000,
		func(f, _ float64) string { return twoDigits(f/1000) + " kB with" })
	fmt.Fprintln(w)

	lines := [][]string{{"per core and second", "**kzfast**"}}
	for _, c := range contenders {
		lines[0] = append(lines[0], c.column)
	}
	for _, q := range questions {
		a := r.answer(q)
		line := []string{q.row, a.cell(q, "kzfast")}
		for _, c := range contenders {
			line = append(line, a.cell(q, c.server))
		}
		lines = append(lines, line)
	}
	align(w, lines)
	fmt.Fprintln(w)
	for _, q := range questions {
		fmt.Fprintf(w, "- **%s**: %s\n", q.row, q.means)
	}
	if r.warming() {
		fmt.Fprint(w, "\nKAAZING Gateway's JVM was still warming up, so its rates are lower bounds. `make bench BENCHFLAGS='-limit 15m'` gives it time.\n")
	}
}

// warming reports whether the original proxied much faster in its last two rounds than in most.
func (r *Report) warming() bool {
	round := 0
	for _, s := range r.Samples {
		if s.Workload == proxied.workload && s.Server == "original" && s.Error == "" {
			round = max(round, s.Round)
		}
	}
	last := &Report{Samples: slices.DeleteFunc(slices.Clone(r.Samples), func(s Sample) bool { return s.Round < round-1 })}
	all, latest := r.answer(proxied), last.answer(proxied)
	return latest["original"]/latest["kzfast"] > 1.2*all["original"]/all["kzfast"]
}

func (a answer) cell(q question, server string) string {
	f, ok := a[server]
	switch {
	case !ok:
		return "-"
	case q.memory():
		return twoDigits(f/1000) + " kB"
	}
	return twoDigits(f)
}

func (q question) memory() bool { return strings.HasPrefix(q.workload, "idle") }

// list joins parts to the end of a sentence.
func list(parts []string) string {
	switch last := len(parts) - 1; last {
	case -1:
		return ""
	case 0:
		return ", " + parts[0]
	default:
		return ": " + strings.Join(parts[:last], ", ") + " and " + parts[last]
	}
}

// twoDigits rounds to what the measurement can tell: 0.97, 4.2, 47,000.
func twoDigits(f float64) string {
	if f <= 0 {
		return "-"
	}
	unit := math.Pow(10, math.Floor(math.Log10(f))-1)
	f = math.Round(f/unit) * unit
	if f < 10 {
		return fmt.Sprintf("%.*f", int(math.Round(-math.Log10(unit))), f)
	}
	text := fmt.Sprintf("%.0f", f)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
