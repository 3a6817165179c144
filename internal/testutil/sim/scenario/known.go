//go:build linux

package scenario

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A KnownFault is one line of the list of known faults: ROW | FAMILY | SYMPTOM[,SYMPTOM] | PATTERN | one sentence.
type KnownFault struct {
	Line        int    // counted from 1
	Row         string // the name of the fault, which several lines may share
	Family      string
	Symptoms    []string
	When        Pattern
	Description string
}

// Known is a list of known faults.
type Known []KnownFault

// ParseKnown reads a list of known faults, in which blank lines and lines that start with # are ignored.
// The error reports each invalid line, with the name of the file and the line's number.
func ParseKnown(file, text string, families []Family) (Known, error) {
	var known Known
	var errs []error
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		fault, err := parseKnownFault(line, families)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s:%d: %w", file, i+1, err))
			continue
		}
		fault.Line = i + 1
		known = append(known, fault)
	}
	return known, errors.Join(errs...)
}

func parseKnownFault(line string, families []Family) (KnownFault, error) {
	fields := splitTrimmed(line, "|", 5)
	if len(fields) < 5 || fields[4] == "" {
		return KnownFault{}, errors.New("want ROW | FAMILY | SYMPTOM[,SYMPTOM] | PATTERN | one sentence")
	}
	k := KnownFault{Row: fields[0], Family: fields[1], Symptoms: splitTrimmed(fields[2], ",", -1), When: Pattern(fields[3]), Description: fields[4]}
	if err := checkNames([]string{k.Row}); err != nil {
		return k, fmt.Errorf("row: %w", err)
	}
	if err := checkNames(k.Symptoms); err != nil {
		return k, fmt.Errorf("symptoms: %w", err)
	}
	f, err := Find(families, k.Family)
	if err != nil {
		return k, err
	}
	if err := f.CheckPattern(k.When); err != nil {
		return k, err
	}
	return k, nil
}

func splitTrimmed(s, separator string, n int) []string {
	fields := strings.SplitN(s, separator, n)
	for i := range fields {
		fields[i] = strings.TrimSpace(fields[i])
	}
	return fields
}

// String returns the fault as a line of the list.
func (k KnownFault) String() string {
	return strings.Join([]string{k.Row, k.Family, strings.Join(k.Symptoms, ","), string(k.When), k.Description}, " | ")
}

// Match returns the lines that explain a symptom of s.
func (k Known) Match(s Scenario, symptom string) (matches Known) {
	for _, fault := range k {
		if fault.Family == s.Family && slices.Contains(fault.Symptoms, symptom) && fault.When.Matches(s.Values) {
			matches = append(matches, fault)
		}
	}
	return matches
}

// Rows returns the rows of the lines, sorted and without duplicates.
func (k Known) Rows() (rows []string) {
	for _, fault := range k {
		rows = append(rows, fault.Row)
	}
	slices.Sort(rows)
	return slices.Compact(rows)
}
