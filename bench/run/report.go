package run

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"strings"
)

// A Report is a finished run.
type Report struct {
	Machine Machine  `json:"machine"`
	Command string   `json:"command"` // as it was typed
	Rows    []Row    `json:"rows"`
	Samples []Sample `json:"samples"`
	Reruns  []Rerun  `json:"reruns,omitempty"`
}

// Marks are the lines around a section of a markdown file that belongs to the benchmarks; what stands
// outside is left alone.
type marks struct{ begin, end string }

var tableMarks = marks{"<!-- bench:begin, written by make benchall -->", "<!-- bench:end -->"}

// WriteJSON stores the whole report.
func (r *Report) WriteJSON(path string) error { return writeJSON(path, r) }

// WriteStat stores the samples in Go's benchmark format, for benchstat:
//
//	benchstat -col /server results.txt
func (r *Report) WriteStat(path string) error {
	var s strings.Builder
	units := map[Metric]string{CPU: "cpu-ns/op", Memory: "B/conn", GC: "gc-%", Flood: "x-p99", Share: "core-%"}
	for _, w := range Workloads() {
		for _, m := range r.Samples {
			if m.Workload != w.Name || m.Error != "" {
				continue
			}
			f := figure(w, m)
			if w.Metric == CPU {
				f *= 1000
			}
			fmt.Fprintf(&s, "Benchmark/workload=%s/server=%s 1 %.4g %s\n", w.Name, m.Server, f, units[w.Metric])
		}
	}
	return os.WriteFile(path, []byte(s.String()), 0o644)
}

// WriteMarkdown replaces the long table in the file at path, or appends it.
func (r *Report) WriteMarkdown(path string) error {
	return tableMarks.write(path, r.section())
}

func (m marks) write(path, section string) error {
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text := string(old)
	if text == "" {
		text = "# Benchmarks\n"
	}
	return os.WriteFile(path, []byte(m.splice(text, section)), 0o644)
}

func (m marks) splice(text, section string) string {
	section = m.begin + "\n" + section + m.end
	if before, rest, ok := strings.Cut(text, m.begin); ok {
		if _, after, ok := strings.Cut(rest, m.end); ok {
			return before + section + after
		}
	}
	return strings.TrimRight(text, "\n") + "\n\n" + section + "\n"
}

func (r *Report) section() string {
	var s strings.Builder
	m := r.Machine
	fmt.Fprintf(&s, "### Measured %s\n\n", m.When.Format("2006-01-02 15:04 MST"))
	fmt.Fprintf(&s, "- machine: %d x %s, %s; load averages at the start: %s\n", m.CPUs, m.CPU, m.Memory, m.Busy)
	fmt.Fprintf(&s, "- system: %s, Linux %s, %s, %s\n", m.System, m.Kernel, m.Go, m.GCC)
	fmt.Fprintf(&s, "- commit: %s\n- command: `%s`\n", m.Commit, r.Command)
	for _, v := range m.Versions {
		fmt.Fprintf(&s, "- %s\n", v)
	}
	s.WriteString("\nServer CPU is user and system time of the server's processes for a million round trips, deliveries\n" +
		"or connections. Figures are medians over the rounds, the ratio is the median of the rounds' ratios; servers\n" +
		"take turns within a round. Every byte that came back was compared with what had to come.\n\n")
	r.WriteTable(&s)
	return s.String()
}

// WriteTable writes the one table, as markdown.
func (r *Report) WriteTable(w io.Writer) {
	title := map[string]Workload{}
	for _, x := range Workloads() {
		title[x.Name] = x
	}
	lines := [][]string{{"workload", "server", "figure", "ratio", "low to high", "rounds", "detail", "target"}}
	var last string
	for _, row := range r.Rows {
		name := row.Workload
		if name == last {
			name = ""
		}
		last = row.Workload
		if row.Rounds == 0 {
			lines = append(lines, []string{name, row.Server, "FAILED", "", "", "0", row.Error, ""})
			continue
		}
		ratio := ""
		if row.Ratio > 0 {
			ratio = fmt.Sprintf("%.3f", row.Ratio)
		}
		note := row.Detail
		if row.Error != "" {
			note += "; a round FAILED: " + row.Error
		}
		lines = append(lines, []string{name, row.Server, value(row.Metric, row.Figure), ratio,
			fmt.Sprintf("%.4g to %.4g", row.Low, row.High), fmt.Sprint(row.Rounds), note, row.Verdict})
	}
	align(w, lines)
	fmt.Fprintln(w)
	seen := map[string]bool{}
	for _, row := range r.Rows {
		if seen[row.Workload] {
			continue
		}
		seen[row.Workload] = true
		x := title[row.Workload]
		base := ""
		if row.Base != "" {
			base = "; ratio to " + row.Base
		}
		fmt.Fprintf(w, "- **%s**: %s%s\n", x.Name, x.Title, base)
	}
}

// align writes a markdown table whose columns line up in a terminal too.
func align(w io.Writer, lines [][]string) {
	width := make([]int, len(lines[0]))
	for _, l := range lines {
		for i, cell := range l {
			width[i] = max(width[i], len([]rune(cell)))
		}
	}
	for n, l := range lines {
		for i, cell := range l {
			fmt.Fprintf(w, "| %-*s ", width[i], strings.ReplaceAll(cell, "|", "/"))
		}
		fmt.Fprintln(w, "|")
		if n == 0 {
			for i := range l {
				fmt.Fprintf(w, "|%s", strings.Repeat("-", width[i]+2))
			}
			fmt.Fprintln(w, "|")
		}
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
