//go:build linux

package scenario

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxValues is the number of bits in a valueSet.
const maxValues = 64

var validName = regexp.MustCompile(`^[a-z0-9.-]+$`)

// Find returns the family with a name.
func Find(families []Family, name string) (Family, error) {
	var names []string
	for _, f := range families {
		if f.Name == name {
			return f, nil
		}
		names = append(names, f.Name)
	}
	return Family{}, fmt.Errorf("no family %q (families: %s)", name, strings.Join(names, ", "))
}

// Validate reports all mistakes in the description of f. A value that the exclusions leave no scenario for is one.
func (f Family) Validate() error {
	var errs []error
	fail := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("family %s: %w", f.Name, fmt.Errorf(format, args...)))
	}
	if err := checkNames([]string{f.Name}); err != nil {
		fail("%w", err)
	}
	if f.Run == nil {
		fail("no Run function")
	}
	if err := checkNames(f.dimensionNames()); err != nil {
		fail("dimensions: %w", err)
	}
	for _, d := range f.Dimensions {
		if err := checkNames(d.Values); err != nil {
			fail("values of %s: %w", d.Name, err)
		} else if len(d.Values) > maxValues {
			fail("%s has %d values, limit %d", d.Name, len(d.Values), maxValues)
		}
	}
	for _, e := range f.Exclusions {
		if err := f.CheckPattern(e.When); err != nil {
			fail("exclusion %q: %w", e.When, err)
		} else if e.Reason == "" {
			fail("exclusion %q has no reason", e.When)
		}
	}
	if errs == nil {
		if values := f.impossibleValues(); values != nil {
			fail("the exclusions leave no scenario with %s", strings.Join(values, " or "))
		}
	}
	return errors.Join(errs...)
}

// CheckPattern reports the first condition of p that is malformed, or that names a dimension or a value which f lacks.
func (f Family) CheckPattern(p Pattern) error {
	for c := range strings.FieldsSeq(string(p)) {
		if !strings.Contains(c, "=") {
			return fmt.Errorf("condition %q is neither dimension=values nor dimension!=values", c)
		}
		name, values, _ := parseCondition(c)
		if err := f.checkValues(name, values...); err != nil {
			return err
		}
	}
	return nil
}

// Excluded returns the first exclusion that matches s.
func (f Family) Excluded(s Scenario) (Exclusion, bool) {
	for _, e := range f.Exclusions {
		if e.When.Matches(s.Values) {
			return e, true
		}
	}
	return Exclusion{}, false
}

// Format returns the short form of s, which [Parse] reads: the family, the seed, and each value that is not its dimension's first.
func (f Family) Format(s Scenario) string {
	text := fmt.Sprint(f.Name, " ", s.Seed)
	for _, d := range f.Dimensions {
		if value := s.Get(d.Name); value != d.Values[0] {
			text += " " + d.Name + "=" + value
		}
	}
	return text
}

// FormatAll is like Format, but names every value.
func (f Family) FormatAll(s Scenario) string {
	text := fmt.Sprint(f.Name, " ", s.Seed)
	for _, d := range f.Dimensions {
		text += " " + d.Name + "=" + s.Get(d.Name)
	}
	return text
}

// Parse reads a scenario such as "sessions 17 client=tcp path=tunnel". Dimensions that the text omits have their first value.
// An excluded scenario is an error.
func Parse(families []Family, text string) (Family, Scenario, error) {
	fields := strings.Fields(text)
	if len(fields) < 2 {
		return Family{}, Scenario{}, fmt.Errorf("scenario %q: want FAMILY SEED [DIMENSION=VALUE ...]", text)
	}
	f, err := Find(families, fields[0])
	var s Scenario
	if err == nil {
		s, err = f.parse(fields[1], fields[2:])
	}
	if err != nil {
		return Family{}, Scenario{}, fmt.Errorf("scenario %q: %w", text, err)
	}
	return f, s, nil
}

func (f Family) parse(seed string, assignments []string) (s Scenario, err error) {
	s = Scenario{Family: f.Name, Values: map[string]string{}}
	if s.Seed, err = strconv.ParseUint(seed, 10, 64); err != nil {
		return s, fmt.Errorf("seed %q is not a number", seed)
	}
	for _, d := range f.Dimensions {
		s.Values[d.Name] = d.Values[0]
	}
	for _, a := range assignments {
		name, value, _ := strings.Cut(a, "=")
		if err := f.checkValues(name, value); err != nil {
			return s, err
		}
		s.Values[name] = value
	}
	if e, ok := f.Excluded(s); ok {
		return s, fmt.Errorf("excluded by %q: %s", e.When, e.Reason)
	}
	return s, nil
}

func (f Family) checkValues(dimension string, values ...string) error {
	i := slices.Index(f.dimensionNames(), dimension)
	if i < 0 {
		return fmt.Errorf("%s has no dimension %q (dimensions: %s)", f.Name, dimension, strings.Join(f.dimensionNames(), ", "))
	}
	for _, value := range values {
		if valid := f.Dimensions[i].Values; !slices.Contains(valid, value) {
			return fmt.Errorf("%s has no value %q (values: %s)", dimension, value, strings.Join(valid, ", "))
		}
	}
	return nil
}

func (f Family) dimensionNames() (names []string) {
	for _, d := range f.Dimensions {
		names = append(names, d.Name)
	}
	return names
}

func (f Family) impossibleValues() (values []string) {
	s := newSpace(f, "")
	for id := range s.values {
		if !s.feasible(id) {
			values = append(values, s.name(id))
		}
	}
	return values
}

func checkNames(names []string) error {
	if len(names) == 0 {
		return errors.New("the list is empty")
	}
	for i, name := range names {
		if !validName.MatchString(name) {
			return fmt.Errorf("%q does not consist of lowercase letters, digits, dots and hyphens", name)
		}
		if slices.Index(names, name) < i {
			return fmt.Errorf("%q occurs twice", name)
		}
	}
	return nil
}
