package archtest

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// A file name without a folder is in the folder of the path before it.
func TestMapNamesFilesThatExist(t *testing.T) {
	file := regexp.MustCompile("`([a-z0-9_/]+\\.go)`")
	for _, page := range []string{"docs/dev/architecture.md", "docs/dev/subjects.md"} {
		text, err := os.ReadFile("../../" + page)
		if err != nil {
			t.Fatal(err)
		}
		folder := ""
		for _, m := range file.FindAllStringSubmatch(string(text), -1) {
			if strings.Contains(m[1], "/") {
				folder = path.Dir(m[1])
			}
			if _, err := os.Stat(path.Join("../..", folder, path.Base(m[1]))); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
}
