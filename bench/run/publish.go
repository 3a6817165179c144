package run

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// The pages that a run writes, relative to the repository.
const (
	ratiosPage = "BENCHMARKS.md"
	goalsPage  = "docs/dev/benchmarks.md"
	readmePage = "README.md"
)

// readmeRows are fixed, so that no run can choose its best ones.
var readmeRows = []string{"browser-page", "browser-cookies", "browser-event", "browser-message", "browser-file", "browser-idle-h2", "browser-idle-ws", "calm-1000", "tls-full"}

// Publish writes the results into the Markdown file at path, unless the machine was busy. The BENCHMARKS.md of the repository at
// root gets the ratios, and its README and the developers' page are written with it. Any other file gets the wide table.
func (r *Report) Publish(root, path string) error {
	if rows, highest := r.busyRows(); len(rows) > 0 {
		return fmt.Errorf("no table written: other processes used up to %.0f%% of two cores, and %.0f%% are allowed. Stop them, then run: make bench BENCHFLAGS=-update ROW=%s",
			100*highest, 100*maxBusy, strings.Join(rows, ","))
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	if path != filepath.Join(root, ratiosPage) {
		return r.WriteHeadlineMarkdown(path)
	}
	return errors.Join(headlineMarks.write(path, r.ratios()), r.WriteHeadlineMarkdown(filepath.Join(root, goalsPage)),
		headlineMarks.write(filepath.Join(root, readmePage), r.readmeTable()))
}

// ratios is the table for users: each cost divided by that of the best other server.
func (r *Report) ratios() string {
	lines := [][]string{{"CPU time, unless named", "ratio", "to"}}
	for _, c := range contests() {
		for _, l := range c.lines {
			if peers := r.rivals(c, l); len(peers) > 0 {
				ratio, best := r.ratioCell(c, l.figure, peers)
				lines = append(lines, []string{l.title, ratio, c.titleOf(best)})
			}
		}
	}
	var s strings.Builder
	align(&s, lines)
	return s.String() + r.provenance()
}

// rivals are the peers that users compare a line with: other products or, where they have no figure, the kzfast that the goal names.
func (r *Report) rivals(c contest, l headlineLine) []string {
	if l.figure.kind == equal || l.figure.kind == share || l.figure.stat == wakeups.stat { // checks, and figures that are 0 for a peer
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(c.peers), func(peer string) bool { return programOf(peer) == own })
	if best, _ := r.bestOf(c, l.figure, others); best == "" && programOf(l.goal.peer) == own {
		return []string{l.goal.peer}
	}
	return others
}

// ratioCell formats the ratio to the best of peers, in bold if kzfast is behind another product. A server that failed leaves no ratio,
// since it might have been the best.
func (r *Report) ratioCell(c contest, figure gauge, peers []string) (text, best string) {
	if slices.ContainsFunc(r.samplesOf(c.name), func(s Sample) bool { return s.Error != "" && (s.Server == own || slices.Contains(peers, s.Server)) }) {
		return "failed", ""
	}
	best, ratio := r.bestOf(c, figure, peers)
	switch {
	case best == "":
		return "not measured", ""
	case ratio >= 1.005 && programOf(best) != own:
		return "**" + formatRatio(ratio) + "×**", best
	}
	return formatRatio(ratio) + "×", best
}

// readmeTable compares with the better configuration of each proxy.
func (r *Report) readmeTable() string {
	lines := [][]string{{"CPU time, unless named", "nginx " + r.Machine.releaseOf("nginx"), "HAProxy " + r.Machine.releaseOf("haproxy")}}
	for _, c := range contests() {
		if !slices.Contains(readmeRows, c.name) {
			continue
		}
		cells := []string{c.lines[0].title, "-", "-"}
		for i, program := range defaultPeers {
			if peers := slices.DeleteFunc(slices.Clone(c.peers), func(peer string) bool { return programOf(peer) != program }); len(peers) > 0 {
				cells[1+i], _ = r.ratioCell(c, c.lines[0].figure, peers)
			}
		}
		lines = append(lines, cells)
	}
	var s strings.Builder
	align(&s, lines)
	return s.String()
}
