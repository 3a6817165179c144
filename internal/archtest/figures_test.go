package archtest

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	figure     = regexp.MustCompile(`\d+(?:[.,]\d+)*`)
	tableRatio = regexp.MustCompile(`(?m)^\|[^|]+\| \**([0-9.]+)×(, tie|, unresolved|\*\*)?`)
)

func between(text, begin, end string) string {
	_, rest, _ := strings.Cut(text, begin)
	section, _, _ := strings.Cut(rest, end)
	return section
}

// differingFigures lists what the README's section on performance says that benchmarks does not.
func differingFigures(readme, benchmarks string) (faults []string) {
	squeeze := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	section, known := between(readme, "\n## Performance\n", "\n## "), map[string]bool{}
	for _, f := range figure.FindAllString(benchmarks, -1) {
		known[f] = true
	}
	if !tableRatio.MatchString(section) {
		faults = append(faults, "the README has no table of ratios")
	}
	for line := range strings.Lines(section) {
		if tableRatio.MatchString(line) && !strings.Contains(squeeze(benchmarks), squeeze(line)) {
			faults = append(faults, "BENCHMARKS.md lacks the row "+squeeze(line))
		}
		for _, f := range figure.FindAllString(line, -1) {
			if !known[f] {
				faults = append(faults, "BENCHMARKS.md lacks the figure "+f)
			}
		}
	}
	if strings.Count(readme, "×") != strings.Count(section, "×") {
		faults = append(faults, "the README has a ratio outside its section on performance")
	}
	if want := scoreOf(between(benchmarks, "| CPU time, unless named", "\n\n")); !strings.Contains(section, want) {
		faults = append(faults, "the README does not say: "+want)
	}
	return faults
}

func scoreOf(table string) string {
	var wins, ties, losses, unresolved int
	for _, m := range tableRatio.FindAllStringSubmatch(table, -1) {
		switch m[2] {
		case "":
			wins++
		case "**":
			losses++
		case ", tie":
			ties++
		default:
			unresolved++
		}
	}
	return fmt.Sprintf("Of %d rows in all, kzfast wins %d, ties %d and loses %d. Noise leaves %d unresolved.",
		wins+ties+losses+unresolved, wins, ties, losses, unresolved)
}

func TestReadmeRepeatsTheFiguresOfTheBenchmarks(t *testing.T) {
	read := func(page string) string {
		text, err := os.ReadFile("../../" + page)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	readme, benchmarks := read("README.md"), read("BENCHMARKS.md")
	for _, fault := range differingFigures(readme, benchmarks) {
		t.Error(fault)
	}
	row := tableRatio.FindStringSubmatch(readme)
	if row == nil {
		return
	}
	for name, change := range map[string][2]string{
		"a ratio":             {row[0], strings.Replace(row[0], row[1]+"×", "5×", 1)},
		"the score":           {"kzfast wins ", "kzfast wins 1"},
		"a figure of a text":  {"## Performance\n", "## Performance\n123.456 times as fast\n"},
		"a ratio in the rest": {"## Limits\n", "## Limits\n0.5× of nginx\n"},
	} {
		if len(differingFigures(strings.Replace(readme, change[0], change[1], 1), benchmarks)) == 0 {
			t.Errorf("a change of %s goes unnoticed", name)
		}
	}
}
