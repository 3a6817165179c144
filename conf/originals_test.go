package conf

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// KAAZING's own samples load, and their stand-ins in testdata/legacy have the same elements and findings.
func TestOriginalSamples(t *testing.T) {
	dir := cmp.Or(os.Getenv("KAAZING_SAMPLES"), "../../shared/kaazing-data")
	if _, err := os.Stat(dir); err != nil {
		t.Skip("KAAZING's sample files are not part of this repository: set KAAZING_SAMPLES to their directory")
	}
	for _, name := range []string{"gateway-config.xml", "cluster-member-1-config.xml", "cluster-member-2-config.xml", "jaas-config.xml"} {
		t.Run(name, func(t *testing.T) {
			ours, original := filepath.Join("testdata/legacy", name), filepath.Join(dir, name)
			if got, want := elementPaths(t, ours), elementPaths(t, original); !slices.Equal(got, want) {
				t.Errorf("got the elements %q, want %q", got, want)
			}
			if name == "jaas-config.xml" {
				return // the other files load it
			}
			if got, want := sortedFindings(t, ours), sortedFindings(t, original); !slices.Equal(got, want) {
				t.Errorf("got the findings %q, want %q", got, want)
			}
		})
	}
}

// sortedFindings returns the rule and severity of each finding in a file, which must load.
func sortedFindings(t *testing.T, file string) []string {
	t.Helper()
	_, found := Load(file, Options{})
	if found.Failed() {
		t.Fatal(found)
	}
	return slices.Sorted(strings.SplitSeq(ruleList(found), ", "))
}

// elementPaths returns the distinct paths of a file's elements, sorted.
func elementPaths(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var paths []string
	decoder, current := xml.NewDecoder(bytes.NewReader(text)), "/"
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			slices.Sort(paths)
			return slices.Compact(paths)
		}
		if err != nil {
			t.Fatal(err)
		}
		switch e := token.(type) {
		case xml.StartElement:
			current = path.Join(current, e.Name.Local)
			paths = append(paths, current)
		case xml.EndElement:
			current = path.Dir(current)
		}
	}
}
