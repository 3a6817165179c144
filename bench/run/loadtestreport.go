package run

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/kzfast/kzfast/bench/load"
)

var loadTestPeers = []string{"nginx", "haproxy"}

// A loadReport is the result of [Bench.LoadTest].
type loadReport struct {
	Report
	cases         []loadCase
	failover      clusterStorms
	rounds, files int
	isShort       bool
}

// servers lists kzfast and the peers that are installed.
func (r *loadReport) servers() []string {
	servers := []string{own}
	for _, peer := range loadTestPeers {
		if r.Machine.releaseOf(peer) != "" {
			servers = append(servers, peer)
		}
	}
	return servers
}

// write prints the table with its notes, and returns an error if kzfast has failed.
func (r *loadReport) write(w io.Writer) error {
	fmt.Fprintln(w)
	align(w, r.table())
	fmt.Fprintf(w, "\nMachine: %d x %s, %s, up to %s open files. Rounds: %d; figures are medians.\n", r.Machine.CPUs, cmp.Or(r.Machine.CPU, "CPU"), r.Machine.goRelease(), withCommas(r.files), r.rounds)
	fmt.Fprintln(w, "Each server uses one core. The load generator can limit a rate, so the server's CPU time per operation follows it.")
	fmt.Fprintln(w, "The servers take short turns. The control is kzfast divided by a second copy of itself: its distance from 1 is noise.")
	fmt.Fprintln(w, "kzfast has its defaults. New and idle clients send a browser's handshake.")
	if len(r.servers()) > 1 {
		fmt.Fprintln(w, "A ratio is kzfast's CPU time, latency or memory divided by the peer's in the same round: below 1, kzfast is ahead. A dash: the peer has no such service.")
		fmt.Fprintln(w, "The peers set the same forwarding headers. For redirects and new clients, they are tuned: they defer their accepts, and nginx has multi_accept.")
	}
	for _, peer := range loadTestPeers {
		if !slices.Contains(r.servers(), peer) {
			fmt.Fprintf(w, "%s is not installed. To compare with it: apt install %s\n", serverTitles[peer], peer)
		}
	}
	if r.isShort {
		fmt.Fprintln(w, "This short run only shows that everything works. Its figures are rough, especially for memory.")
	}
	var err error
	reported := map[string]bool{}
	for _, s := range r.Samples {
		if cell := s.Workload + ", " + serverTitles[s.Server]; s.Error != "" && !reported[cell] {
			reported[cell] = true
			fmt.Fprintf(w, "FAILED: %s: %s\n", cell, s.Error)
			if isKzfast(s.Server) {
				err = errors.New("kzfast failed a load test; its logs are in bench/out")
			}
		}
	}
	return err
}

func (r *loadReport) table() [][]string {
	head, failover := []string{"", own}, []string{"failover", "FAILED"}
	if !r.hasFailed("failover", own) {
		failover = []string{"failover: 1 of 3 members killed", fmt.Sprintf("%s clients back in %.2f s", r.failover.clients(), median(seriesOf(r.failover.Seconds).sorted()))}
	}
	for _, peer := range r.servers()[1:] {
		head, failover = append(head, serverTitles[peer]+" "+r.Machine.releaseOf(peer)), append(failover, "-")
	}
	lines := [][]string{append(head, serverTitles[twin])}
	for _, c := range r.cases {
		for _, l := range c.lines {
			cells := []string{l.title}
			for _, server := range append(r.servers(), twin) {
				cells = append(cells, r.loadCell(c.name, l, server))
			}
			lines = append(lines, cells)
		}
	}
	return append(lines, append(failover, "-"))
}

func (r *loadReport) hasFailed(name, server string) bool {
	return slices.ContainsFunc(r.samplesOf(name), func(s Sample) bool { return s.Server == server && s.Error != "" })
}

func (r *loadReport) loadCell(name string, l loadLine, server string) string {
	costs := r.series(name, server, l.cost.of)
	switch {
	case r.hasFailed(name, server):
		return "FAILED"
	case len(costs) == 0:
		return "-"
	}
	hasRatio := server != own && len(r.ratios(name, server, l.cost)) > 0
	if hasRatio && server == twin {
		return formatRatio(r.ratioTo(name, twin, l.cost).Mean) + "×"
	}
	text := formatFigure(median(costs.sorted())) + l.cost.unit
	if l.hasRate {
		text = twoDigits(median(r.series(name, server, (*load.Result).PerSecond).sorted())) + "/s, " + text
	}
	if hasRatio {
		text += " (" + r.ratioTo(name, server, l.cost).String() + ")"
	}
	return text
}

// withCommas separates the thousands of n, which is not negative.
func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}
