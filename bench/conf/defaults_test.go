package conf

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// jobElements say what a service does, and tune nothing.
var jobElements = strings.Fields(`gateway-config service name type accept connect balance cluster security keystore file
	properties accept-options kz:gateway ws.bind directory location status-code on.client.message`)

// measuredOptions turn on the feature that a row measures.
var measuredOptions = map[string][]string{
	"broadcastpacked.xml": {"kz:ws.compression"},
	"mixed.xml":           {"kz:access.log", "kz:compression"},
}

// The benchmarks must measure the gateway that users get. Elements in comments count too, since the runner enables some.
func TestFilesSetOnlyWhatTheirJobNeeds(t *testing.T) {
	for name, text := range filesMatching(t, "*.xml") {
		for _, m := range regexp.MustCompile(`<([a-z][^\s/>]*)`).FindAllStringSubmatch(text, -1) {
			if !slices.Contains(jobElements, m[1]) && !slices.Contains(measuredOptions[name], m[1]) {
				t.Errorf("%s sets %s: leave it at its default, or list it in measuredOptions", name, m[1])
			}
		}
	}
}

// A KAAZING namespace or kz:defaults would select other defaults. The runner has some configurations in its source.
func TestAllConfigurationsAreKzfastFiles(t *testing.T) {
	allowed := []string{"<gateway-config>", `<gateway-config xmlns:kz="urn:kzfast:config:1">`}
	for _, pattern := range []string{"*.xml", "../run/*.go"} {
		for name, text := range filesMatching(t, pattern) {
			if filepath.Base(name) == "original.go" { // KAAZING Gateway needs its namespace
				continue
			}
			for _, root := range regexp.MustCompile(`<gateway-config[^>]*>`).FindAllString(text, -1) {
				if !slices.Contains(allowed, root) {
					t.Errorf("%s has %s, want one of %q", name, root, allowed)
				}
			}
		}
	}
}

// filesMatching returns the text of files by their names.
func filesMatching(t *testing.T, pattern string) map[string]string {
	t.Helper()
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	files := map[string]string{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	return files
}
