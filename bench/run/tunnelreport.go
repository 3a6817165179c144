package run

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

var tunnelMarks = marks{"<!-- tunnels:begin, written by make bench BENCHFLAGS=-tunnels -->", "<!-- tunnels:end -->"}

// tunnelFigure is microseconds for a message, kB for a client, or the number of clients that were lost.
func tunnelFigure(s Sample) float64 {
	switch s.Workload {
	case tunnelIdle:
		return s.Result.PerConn() / 1000
	case tunnelRestart, tunnelKill:
		return float64(s.Result.Stay.Lost + s.Result.Stay.Missing)
	}
	return s.Result.PerMillion()
}

// tunnelLine is the progress of a run.
func tunnelLine(s Sample) string {
	text := "FAILED: " + s.Error
	if s.Error == "" {
		text = fmt.Sprintf("%.4g", tunnelFigure(s))
	}
	return fmt.Sprintf("round %d  %-15s %-14s %s", s.Round, s.Workload, s.Server, text)
}

// tunnelSamples are those of one cell of the table. It has failed if one of them has.
func (r *Report) tunnelSamples(workload, name string) (good []Sample, failed bool) {
	for _, s := range r.Samples {
		switch {
		case s.Workload != workload || s.Server != name:
		case s.Error != "":
			failed = true
		default:
			good = append(good, s)
		}
	}
	return good, failed
}

// cost gives the median of the base. For another tunnel it multiplies that by the median of the rounds' ratios, so that
// all figures are as if taken at one time.
func (r *Report) cost(unit string) func(own []Sample) string {
	return func(own []Sample) string {
		base, _ := r.tunnelSamples(own[0].Workload, tunnelBase)
		var figures, bases, ratios []float64
		for _, s := range base {
			bases = append(bases, tunnelFigure(s))
		}
		for _, s := range own {
			figures = append(figures, tunnelFigure(s))
			if i := slices.IndexFunc(base, func(b Sample) bool { return b.Round == s.Round }); i >= 0 && tunnelFigure(base[i]) > 0 {
				ratios = append(ratios, tunnelFigure(s)/tunnelFigure(base[i]))
			}
		}
		if own[0].Server == tunnelBase || len(ratios) == 0 {
			return twoDigits(median(figures)) + " " + unit
		}
		return fmt.Sprintf("%s %s (%s x)", twoDigits(median(bases)*median(ratios)), unit, twoDigits(median(ratios)))
	}
}

// WriteTunnels writes the table of [Bench.RunTunnels].
func (r *Report) WriteTunnels(w io.Writer) {
	lost := func(s []Sample) string { return fmt.Sprintf("%.0f", tunnelFigure(s[0])) }
	back := func(s []Sample) string { return twoDigits(s[0].Back.Seconds()) + " s" }
	lines := [][]string{{"both ends together (x kzfast)"}}
	for _, t := range tunnels {
		if t.name == tunnelBase {
			t.name = "**" + t.name + "**"
		}
		lines[0] = append(lines[0], t.name)
	}
	for _, row := range []struct {
		title, workload string
		cell            func([]Sample) string
	}{
		{"CPU per message, busy", tunnelBusy, r.cost("µs")},
		{"CPU per message, light load", tunnelCalm, r.cost("µs")},
		{"memory per idle client", tunnelIdle, r.cost("kB")},
		{"restart: clients lost of " + twoDigits(tunnelClients), tunnelRestart, lost},
		{"restart: serving again after", tunnelRestart, back},
		{"kill: clients lost of " + twoDigits(tunnelClients), tunnelKill, lost},
		{"kill: serving again after", tunnelKill, back},
	} {
		line := []string{row.title}
		for _, t := range tunnels {
			switch good, failed := r.tunnelSamples(row.workload, t.name); {
			case failed:
				line = append(line, "FAILED")
			case len(good) == 0:
				line = append(line, "left out")
			default:
				line = append(line, row.cell(good))
			}
		}
		lines = append(lines, line)
	}
	align(w, lines)
}

// WriteTunnelsMarkdown replaces that table in the file at path, or appends it.
func (r *Report) WriteTunnelsMarkdown(path string) error {
	var s strings.Builder
	r.WriteTunnels(&s)
	m, rounds := r.Machine, 0
	for _, sample := range r.Samples {
		rounds = max(rounds, sample.Round)
	}
	busy, _, _ := strings.Cut(m.Busy, " ")
	fmt.Fprintf(&s, "\nMeasured %s in %d rounds on %d x %s, Linux %s, %s, commit %s", m.When.Format("2006-01-02 15:04 MST"), rounds, m.CPUs, m.CPU, m.Kernel, m.goRelease(), m.Commit)
	for _, name := range tunnelPeers {
		fmt.Fprintf(&s, ", %s %s", name, m.releaseOf(name))
	}
	fmt.Fprintf(&s, ". Load average before: %s.\n", busy)
	return tunnelMarks.write(path, s.String())
}
