package run

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/bench/load"
)

var headlineMarks = marks{"<!-- headline:begin, written by make bench -->", "<!-- headline:end -->"}

// A headlineRow is a figure of a contest, with kzfast's goal for its ratio to the base.
type headlineRow struct {
	title   string
	contest string
	figure  func(*load.Result) float64 // in microseconds; nil for goodput
	goal    float64                    // 0 for a check of the method, whose true ratio is 1
	server  string                     // empty for the first of the contest
}

func headlineRows() []headlineRow {
	cpu := (*load.Result).PerMillion
	return []headlineRow{
		{"busy proxied message", "busy", cpu, 0.85, ""},
		{"the same without io_uring", "busy", cpu, 0.95, noRing},
		{"busy proxied message over `wss`", "busy-tls", cpu, 0.75, ""},
		{"echo", "echo", cpu, 0.95, ""},
		{"new TLS client, resumed", "tls-resumed", cpu, 1, ""},
		{"new TLS client, full", "tls-full", cpu, 1.05, ""},
		{"goodput under overload", "overload", nil, 0.8, ""},
		{"calm message, CPU time", "calm", cpu, 1.05, ""},
		{"calm message, p99", "calm", func(r *load.Result) float64 { return r.Latency.P99 }, 1.05, ""},
		{"check: kzfast to itself", "control", cpu, 0, ""},
		{"check: public address", "public", cpu, 0, ""},
	}
}

// A series is a figure by round.
type series map[int]float64

func (r *Report) series(workload, server string, figure func(*load.Result) float64) series {
	s := series{}
	for _, x := range r.Samples {
		if x.Workload == workload && x.Server == server && x.Error == "" {
			s[x.Round] = figure(x.Result)
		}
	}
	return s
}

func (s series) sorted() []float64 { return slices.Sorted(maps.Values(s)) }

// over divides s by base in the rounds that both have.
func (s series) over(base series) series {
	ratios := series{}
	for round, f := range s {
		if base[round] > 0 {
			ratios[round] = f / base[round]
		}
	}
	return ratios
}

// quantile interpolates in a sorted list that is not empty.
func quantile(sorted []float64, q float64) float64 {
	at := q * float64(len(sorted)-1)
	low, high := sorted[int(at)], sorted[int(math.Ceil(at))]
	return low + (high-low)*(at-math.Floor(at))
}

// spread formats the median and the quartiles.
func (s series) spread(scale float64, format string) string {
	v := s.sorted()
	if len(v) == 0 {
		return "-"
	}
	return fmt.Sprintf(format, scale*quantile(v, 0.5), scale*quantile(v, 0.25), scale*quantile(v, 0.75))
}

// interval returns bounds that contain the true median with a probability of at least 95%, whatever the
// distribution (the sign test). Fewer than six rounds have none.
func (s series) interval() (low, high float64) {
	v := s.sorted()
	n := len(v)
	low, high = math.Inf(-1), math.Inf(1)
	term := math.Pow(0.5, float64(n)) // probability that exactly k values are below the median
	for k, tail := 0, term; k < n/2 && tail <= 0.025; k++ {
		low, high = v[k], v[n-1-k]
		term *= float64(n-k) / float64(k+1)
		tail += term
	}
	return low, high
}

// verdict judges the median of s, and says if another run may well judge otherwise.
func (s series) verdict(goal float64, atLeast bool) string {
	if len(s) == 0 {
		return "not measured"
	}
	m := median(s.sorted())
	text := "**missed**"
	if m == goal || m > goal == atLeast {
		text = "met"
	}
	if low, high := s.interval(); low <= goal && goal <= high {
		text += ", within noise"
	}
	return text
}

const (
	ratioFormat   = "%.2f (%.2f-%.2f)"
	percentFormat = "%.0f%% (%.0f-%.0f)"
)

func (r *Report) ratioCells(row headlineRow, c contest) []string {
	own := r.series(c.name, cmp.Or(row.server, c.servers[0]), row.figure)
	toBase, toHAProxy := own.over(r.series(c.name, c.servers[1], row.figure)), own.over(r.series(c.name, "haproxy", row.figure))
	base := toBase.spread(1, ratioFormat)
	if c.servers[1] == "uwebsockets" {
		base += " to uWebSockets"
	}
	goal, verdict := fmt.Sprintf("≤ %.2f", row.goal), toBase.verdict(row.goal, false)
	if row.goal == 0 {
		goal, verdict = "1.00 ± 0.05", "met"
		if math.Abs(median(toBase.sorted())-1) > 0.05 {
			verdict = "**missed**"
		}
		if len(toBase) == 0 {
			verdict = "not measured"
		}
	}
	return []string{row.title, twoDigits(median(own.sorted())) + " µs", base, toHAProxy.spread(1, ratioFormat), goal, verdict, fmt.Sprint(len(toBase))}
}

// overloadShare is a rate of the overload rounds as a share of the server's own capacity.
func (r *Report) overloadShare(c contest, server string, rate func(*load.Result) float64) series {
	return r.series(c.name, server, rate).over(r.series(capacityWorkload, server, capacity))
}

func arrivalRate(r *load.Result) float64 { return float64(r.Arrived) / r.Elapsed.Seconds() }

func (r *Report) goodputCells(row headlineRow, c contest) []string {
	cells := []string{row.title}
	for _, server := range c.servers {
		cells = append(cells, r.overloadShare(c, server, (*load.Result).PerSecond).spread(100, percentFormat))
	}
	own := r.overloadShare(c, c.servers[0], (*load.Result).PerSecond)
	verdict := own.verdict(row.goal, true)
	if len(own) > 0 && median(r.overloadShare(c, c.servers[0], arrivalRate).sorted()) < 0.95*overloadFactor {
		verdict = "load too low"
	}
	return append(cells, fmt.Sprintf("≥ %.0f%%", 100*row.goal), verdict, fmt.Sprint(len(own)))
}

// WriteHeadline writes the table of ratios and goals, and its legend.
func (r *Report) WriteHeadline(w io.Writer) {
	byName := map[string]contest{}
	for _, c := range contests() {
		byName[c.name] = c
	}
	lines := [][]string{{"median (quartiles)", "**kzfast**", "ratio to nginx", "ratio to HAProxy", "goal", "result", "rounds"}}
	for _, row := range headlineRows() {
		c := byName[row.contest]
		switch {
		case !slices.ContainsFunc(r.Samples, func(s Sample) bool { return s.Workload == c.name && (row.server == "" || s.Server == row.server) }):
		case row.figure == nil:
			lines = append(lines, r.goodputCells(row, c))
		default:
			lines = append(lines, r.ratioCells(row, c))
		}
	}
	fmt.Fprint(w, "kzfast's CPU time as a ratio to that of another server in the same round; lower is better.\n\n")
	align(w, lines)
	fmt.Fprintf(w, `
- **busy**, **echo**: 1,000 clients with one 125-byte message in flight each. **calm**: the same clients send %s messages per second in total.
- **new TLS client**: TLS 1.3 handshake with an ECDSA certificate, upgrade through the proxy, close.
- **goodput**: not a ratio to kzfast, but the clients that each server admits as a share of its own capacity; higher is better. New clients arrive at %v times
  that capacity and give up after %v. The certificate is RSA-2048.
- **check**: two identical proxies; and an echo at a cluster's public address to one at the member's own. Both show the error of the method.
- **within noise**: the goal lies inside the 95%% confidence interval of the median.
`, twoDigits(float64(byName["calm"].load.Rate)), overloadFactor, overloadPatience)
	r.writeConditions(w, byName["overload"])
}

// writeConditions writes what the run found out about itself: key exchanges, the load reached, and failures.
func (r *Report) writeConditions(w io.Writer, overload contest) {
	exchange, failed := map[string]string{}, map[string]string{}
	hybrid := false
	for _, s := range r.Samples {
		if s.Error != "" {
			failed[s.Workload+", "+s.Server] = s.Error
		} else if s.Result.Options.Mode == load.Handshake {
			exchange[s.Server], hybrid = s.Result.KeyExchange, s.Result.Options.Hybrid
		}
	}
	var exchanges, loads []string
	for i, title := range []string{"kzfast", "nginx", "HAProxy"} {
		server := overload.servers[i]
		if exchange[server] != "" {
			exchanges = append(exchanges, title+" "+exchange[server])
		}
		if arrived := r.overloadShare(overload, server, arrivalRate); len(arrived) > 0 {
			loads = append(loads, fmt.Sprintf("%s %s (%.1f times as many arrived)", title,
				twoDigits(median(r.series(capacityWorkload, server, capacity).sorted())), median(arrived.sorted())))
		}
	}
	if len(exchanges) > 0 {
		which := "the system's nginx"
		if v := r.Machine.releaseOf(handshakeNginx); v != "" {
			which = "nginx " + v
		}
		fmt.Fprintf(w, "\nNew clients were measured against %s. Key exchange negotiated: %s.\n", which, strings.Join(exchanges, ", "))
		if hybrid {
			fmt.Fprintln(w, "Clients offered ML-KEM, as browsers do; a server that chose X25519 did less work.")
		} else {
			fmt.Fprintln(w, "**Fallback**: this nginx lacks ML-KEM, which browsers use, so clients offered it to no server.")
		}
	}
	if len(loads) > 0 {
		fmt.Fprintf(w, "Capacity in RSA clients per second: %s.\n", strings.Join(loads, ", "))
	}
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		fmt.Fprintf(w, "\nFAILED: %s: %s\n", name, failed[name])
	}
}

// WriteHeadlineMarkdown replaces the headline table in the file at path, or appends it.
func (r *Report) WriteHeadlineMarkdown(path string) error {
	var s strings.Builder
	r.WriteHeadline(&s)
	m := r.Machine
	busy, _, _ := strings.Cut(m.Busy, " ")
	fmt.Fprintf(&s, "\nMeasured %s on %d x %s, Linux %s, commit %s, nginx %s, HAProxy %s. Load average before: %s.\n",
		m.When.Format("2006-01-02 15:04 MST"), m.CPUs, m.CPU, m.Kernel, m.Commit, cmp.Or(m.releaseOf("nginx"), "missing"), cmp.Or(m.releaseOf("haproxy"), "missing"), busy)
	return headlineMarks.write(path, s.String())
}
