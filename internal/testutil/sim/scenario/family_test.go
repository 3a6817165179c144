//go:build linux

package scenario

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func toyFamily() Family {
	return Family{
		Name:       "toy",
		Dimensions: []Dimension{{"path", []string{"direct", "relay", "tunnel"}}, {"event", []string{"none", "reload", "stop"}}, {"tls", []string{"off", "on"}}},
		Exclusions: []Exclusion{{"path=direct event=stop", "nothing can be stopped"}},
		Run:        func(Scenario) Outcome { return Outcome{} },
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want one with %q", err, want)
	}
}

func TestValidate(t *testing.T) {
	for want, spoil := range map[string]func(*Family){
		`"Toy" does not consist of`:            func(f *Family) { f.Name = "Toy" },
		`no Run function`:                      func(f *Family) { f.Run = nil },
		`dimensions: "path" occurs twice`:      func(f *Family) { f.Dimensions[2].Name = "path" },
		`values of tls: the list is empty`:     func(f *Family) { f.Dimensions[2].Values = nil },
		`d0 has 65 values`:                     func(f *Family) { *f = randomFamily(nil, []int{65}, 0) },
		`has no reason`:                        func(f *Family) { f.Exclusions[0].Reason = "" },
		`toy has no dimension "way"`:           func(f *Family) { f.Exclusions[0].When = "way=direct" },
		`path has no value "air"`:              func(f *Family) { f.Exclusions[0].When = "path!=relay,air" },
		`condition "path" is neither`:          func(f *Family) { f.Exclusions[0].When = "path" },
		`exclusions leave no scenario with ev`: func(f *Family) { f.Exclusions = append(f.Exclusions, Exclusion{"path!=direct event=stop", "why not"}) },
	} {
		f := toyFamily()
		spoil(&f)
		wantError(t, f.Validate(), want)
	}
	if err := randomFamily(nil, []int{maxValues}, 0).Validate(); err != nil {
		t.Error(err)
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"toy":                 "want FAMILY SEED",
		"toys 1":              `no family "toys"`,
		"toy path=relay":      "is not a number",
		"toy 1 path":          `path has no value ""`,
		"toy 1 path!=relay":   `no dimension "path!"`,
		"toy 1 event=stop":    "nothing can be stopped",
		"toy 1 tls=off,on":    `tls has no value "off,on"`,
		"toy -1 event=reload": "is not a number",
	} {
		_, _, err := Parse([]Family{toyFamily()}, text)
		wantError(t, err, want)
	}
}

const toyKnown = `# A comment.
a-1.2 | toy | lost, late | path=relay,tunnel event!=none | A sentence | with a bar.

a-1 | toy | lost | tls=on | Another one.
a-1.2|toy|lost||Everything.
`

func TestKnownMatch(t *testing.T) {
	families := []Family{toyFamily()}
	known, err := ParseKnown("known.txt", toyKnown, families)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		scenario, symptom string
		lines             []int
	}{
		{"toy 1 path=relay event=stop", "late", []int{2}},
		{"toy 1 path=relay", "late", nil},
		{"toy 1 path=relay event=stop tls=on", "lost", []int{2, 4, 5}},
		{"toy 1 path=relay event=stop", "leak", nil},
	} {
		_, s, _ := Parse(families, c.scenario)
		var lines []int
		for _, k := range known.Match(s, c.symptom) {
			lines = append(lines, k.Line)
		}
		if !slices.Equal(lines, c.lines) {
			t.Errorf("%s in %s matches lines %v, want %v", c.symptom, c.scenario, lines, c.lines)
		}
	}
	if matches := known.Match(Scenario{Family: "other"}, "lost"); matches != nil {
		t.Errorf("another family matches %v", matches)
	}
}

func TestParseKnownReportsEveryLine(t *testing.T) {
	lines := [][2]string{
		{"a | toy | lost | tls=on", "known.txt:1: want ROW"},
		{"a | toy | lost | tls=on |", "known.txt:2: want ROW"},
		{" | toy | lost | | Text.", "known.txt:3: row"},
		{"a | toys | lost | | Text.", `known.txt:4: no family "toys"`},
		{"a | toy | | | Text.", "known.txt:5: symptoms"},
		{"a | toy | lost | tls=yes | Text.", `known.txt:6: tls has no value "yes"`},
	}
	text := ""
	for _, line := range lines {
		text += line[0] + "\n"
	}
	_, err := ParseKnown("known.txt", text, []Family{toyFamily()})
	for _, line := range lines {
		wantError(t, err, line[1])
	}
}

func FuzzParseKnown(f *testing.F) {
	f.Add(toyKnown)
	families := []Family{toyFamily()}
	f.Fuzz(func(t *testing.T, text string) {
		known, _ := ParseKnown("known.txt", text, families)
		for _, k := range known {
			k.Line = 1
			if again, err := ParseKnown("known.txt", k.String(), families); err != nil || !reflect.DeepEqual(again, Known{k}) {
				t.Errorf("%q is parsed as %v, %v", k, again, err)
			}
		}
	})
}
