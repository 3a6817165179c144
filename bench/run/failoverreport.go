package run

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/bench/load"
)

var failoverMarks = marks{"<!-- failover:begin, written by make benchpublish -->", "<!-- failover:end -->"}

func (f *failover) ratiosTo(p load.StormProxy) series {
	return seriesOf(f.Backend.Proxies[0].Seconds).over(seriesOf(p.Seconds))
}

// rows compares kzfast with the better peer as installed, and with the better tuned one. f may be nil.
func (f *failover) rows() []ratioRow {
	rows := []ratioRow{
		{Name: "failover", Title: "failover time, peers as installed", Fault: "not measured"},
		{Name: "failover-tuned", Title: "failover time, peers tuned for the backend", Fault: "not measured"},
	}
	if f == nil {
		return rows
	}
	for i, prefix := range []string{"", "tuned "} {
		best := f.bestPeer(prefix != "")
		rows[i].Ratio, rows[i].Peer, rows[i].Fault = ratioOf(f.ratiosTo(best), nil), prefix+best.Name, ""
	}
	return rows
}

// bestPeer has the shortest time of each round. An untuned peer's time doubles with one more TCP retransmission, so
// its own median would flatter kzfast by chance.
func (f *failover) bestPeer(isTuned bool) (best load.StormProxy) {
	peers := slices.DeleteFunc(slices.Clone(f.Backend.Proxies[1:]), func(p load.StormProxy) bool { return (p.Setting != "") != isTuned })
	var names []string
	for round := range peers[0].Seconds {
		p := slices.MinFunc(peers, func(a, b load.StormProxy) int { return cmp.Compare(a.Seconds[round], b.Seconds[round]) })
		best.Seconds, names = append(best.Seconds, p.Seconds[round]), append(names, p.Name)
	}
	slices.Sort(names)
	best.Name = strings.Join(slices.Compact(names), " or ")
	return best
}

// summary gives kzfast's own times, for the README.
func (f *failover) summary() string {
	if f == nil {
		return ""
	}
	return fmt.Sprintf("After a failover, kzfast has %s clients back in %.1f s on a slow backend, with no tuning, and in %.2f s without a backend.\n",
		withCommas(f.Backend.Clients), median(seriesOf(f.Backend.Proxies[0].Seconds).sorted()), median(seriesOf(f.NoBackend.Seconds).sorted()))
}

// section is the table of all proxies, with the conditions of the run.
func (f *failover) section() string {
	if f == nil {
		return "Not measured.\n"
	}
	storms := f.Backend
	seconds := func(s float64) string {
		if s >= storms.Cutoff.Seconds() {
			return fmt.Sprintf(">%.0f", s)
		}
		return fmt.Sprintf("%.1f", s)
	}
	lines := [][]string{{"Proxy", "tuning", "last client back", "kzfast's ratio", "failed attempts"}}
	for i, p := range storms.Proxies {
		setting, compared, times := "none", "", seriesOf(p.Seconds)
		if p.Setting != "" {
			setting = "`" + p.Setting + "`"
		}
		if i > 0 {
			compared = ratioOf(f.ratiosTo(p), nil).String()
		}
		if median(times.sorted()) >= storms.Cutoff.Seconds() {
			compared = "below " + compared
		}
		lines = append(lines, []string{p.Name, setting, times.extremes(seconds, " s"), compared, withCommas(p.Failed)})
	}
	lines = append(lines, []string{"kzfast, no backend", "none", seriesOf(f.NoBackend.Seconds).extremes(formatRatio, " s"), "", ""})
	var s strings.Builder
	align(&s, lines)
	fmt.Fprintf(&s, "\nMedians and ranges of %d rounds with %s clients (about %s without a backend). A login takes %v, and the backend alone needs %.1f s.\n",
		len(f.NoBackend.Seconds), withCommas(storms.Clients), f.NoBackend.clients(), storms.Login, storms.Limit.Seconds())
	fmt.Fprintf(&s, "`RATE` followed the backend's speed, from %d to %d clients a second.\n", slices.Min(storms.Rates), slices.Max(storms.Rates))
	fmt.Fprintf(&s, "Measured %s, Node %s.\n", f.Machine, f.Node)
	return s.String()
}
