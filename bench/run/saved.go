package run

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A Rerun names rows whose samples come from a later run than the rest of a report.
type Rerun struct {
	Rows    []string `json:"rows"`
	Machine Machine  `json:"machine"`
}

// ReadReport reads what [Report.WriteJSON] stored.
func ReadReport(path string) (*Report, error) {
	r := new(Report)
	if err := readJSON(path, r); err != nil {
		return nil, err
	}
	return r, nil
}

// Update replaces the rows that later has measured, whether they got better or worse. Rows that only complete a
// report, with the same commit on the same machine, are no rerun.
func (r *Report) Update(later *Report) {
	var rows []string
	for _, c := range later.measured() {
		rows = append(rows, c.name)
	}
	replaced := func(row string) bool { return slices.Contains(rows, row) }
	first := r.Machine
	first.When = later.Machine.When
	if first.summary() == later.Machine.summary() && !slices.ContainsFunc(r.Samples, func(s Sample) bool { return replaced(s.Workload) }) {
		r.Samples = append(r.Samples, later.Samples...)
		return
	}
	r.Samples = append(slices.DeleteFunc(r.Samples, func(s Sample) bool { return replaced(s.Workload) }), later.Samples...)
	for i := range r.Reruns {
		r.Reruns[i].Rows = slices.DeleteFunc(r.Reruns[i].Rows, replaced)
	}
	r.Reruns = slices.DeleteFunc(append(r.Reruns, Rerun{rows, later.Machine}), func(x Rerun) bool { return len(x.Rows) == 0 })
}

func (r *Report) samplesOf(row string) []Sample {
	return slices.DeleteFunc(slices.Clone(r.Samples), func(s Sample) bool { return s.Workload != row })
}

// measured lists the contests that have samples.
func (r *Report) measured() []contest {
	return slices.DeleteFunc(contests(), func(c contest) bool { return len(r.samplesOf(c.name)) == 0 })
}

// provenance says when and where each row was measured.
func (r *Report) provenance() string {
	_, busy := r.busyRows()
	text := fmt.Sprintf("\nMeasured %s. Other processes used at most %.1f%% of the two cores, averaged over a row.\n", r.Machine.summary(), 100*busy)
	for _, rerun := range r.Reruns {
		text += fmt.Sprintf("Measured separately, %s: `%s`.\n", rerun.Machine.summary(), strings.Join(rerun.Rows, "`, `"))
	}
	return text
}

func (m *Machine) summary() string {
	return fmt.Sprintf("%s on %d x %s, Linux %s, %s, commit %s, nginx %s, HAProxy %s", m.When.Format("2006-01-02 15:04 MST"),
		m.CPUs, m.CPU, m.Kernel, m.goRelease(), m.Commit, cmp.Or(m.releaseOf("nginx"), "missing"), cmp.Or(m.releaseOf("haproxy"), "missing"))
}
