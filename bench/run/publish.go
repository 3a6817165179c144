package run

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// The pages that a run writes, relative to the repository.
const (
	ratiosPage  = "BENCHMARKS.md"
	detailsPage = "docs/dev/benchmarks.md"
	readmePage  = "README.md"
	chartFile   = "docs/benchmarks.svg"
)

// Publish writes the results into the Markdown file at path, unless the machine was busy. The BENCHMARKS.md of the repository at
// root gets the ratios, and its chart, the README and the developers' page are written with it; that takes a clean commit. Any other
// file gets the wide table.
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
	if strings.Contains(r.provenance(), uncommitted) {
		return ErrUncommitted
	}
	return errors.Join(
		updatePublished(root, func(p *publication) { p.Rows, p.Provenance = r.ratioRows(), r.provenance() }),
		r.WriteHeadlineMarkdown(filepath.Join(root, detailsPage), "goal", "result"))
}

// ErrUncommitted refuses figures that nobody could repeat.
var ErrUncommitted = errors.New("no table written: the working tree has uncommitted changes. Commit them, then measure again")

// ratioTables are the tables for users: the comparison with other products by groups, and that with servers of ours.
func ratioTables(rows []ratioRow) string {
	lines, self := [][]string{ratioHead}, [][]string{{"Against our own servers, not counted", "ratio", "to"}}
	group := -1
	for _, row := range rows {
		if row.IsSelf {
			self = append(self, row.cells())
			continue
		}
		if row.group() != group {
			group = row.group()
			lines = append(lines, []string{"**" + groups[row.group()].title + "**", "", ""})
		}
		lines = append(lines, row.cells())
	}
	var s strings.Builder
	fmt.Fprintf(&s, "%s\n\n![The ratios of the table below, as a bar chart](%s)\n\n", score(rows), chartFile)
	align(&s, lines)
	if len(self) > 1 {
		s.WriteString("\n")
		align(&s, self)
	}
	return s.String()
}

var ratioHead = []string{"CPU time, unless named", "ratio", "to"}

// readmeRows stand for the mission: first the storm of a failover and what each of its clients costs, then messages, broadcast
// and memory. They are fixed, so that no run can choose its best ones.
var readmeRows = []string{"failover", "failover-tuned", "new-websocket", "new-websocket-http", "new-websocket-queued", "new-websocket-http-queued",
	"new-websocket-queued-tls", "open-close", "redirect", "tls-full", "browser-message", "busy", "broadcast", "browser-idle-ws"}

// readmeTable repeats the rows of the mission and the worst losses, with the score of all.
func readmeTable(rows []ratioRow) string {
	lines := [][]string{ratioHead}
	for i, row := range rows {
		if isFirstLine := i == 0 || rows[i-1].Name != row.Name; isFirstLine && slices.Contains(readmeRows, row.Name) {
			lines = append(lines, row.cells())
		}
	}
	for i, row := range worstLosses(rows) {
		if i == 0 {
			lines = append(lines, []string{"**The worst losses of all rows**", "", ""})
		}
		lines = append(lines, row.cells())
	}
	var s strings.Builder
	align(&s, lines)
	return s.String() + "\n" + score(rows) + "\n"
}

// worstLosses returns up to three rows, the worst first.
func worstLosses(rows []ratioRow) []ratioRow {
	losses := slices.DeleteFunc(slices.Clone(rows), func(row ratioRow) bool { return !row.counts() || row.Ratio.Outcome != lost })
	slices.SortStableFunc(losses, func(a, b ratioRow) int { return cmp.Compare(b.Ratio.Mean, a.Ratio.Mean) })
	return losses[:min(len(losses), 3)]
}

// score counts the outcomes against other products, and their controls.
func score(rows []ratioRow) string {
	var ratios []ratio
	count := map[outcome]int{}
	for _, row := range rows {
		if row.counts() {
			ratios = append(ratios, row.Ratio)
			count[row.Ratio.Outcome]++
		}
	}
	return strings.TrimSpace(fmt.Sprintf("Of %d rows in all, kzfast wins %d, ties %d and loses %d. Noise leaves %d unresolved. %s",
		len(ratios), count[won], count[tied], count[lost], count[unresolved], controlScore(ratios)))
}
