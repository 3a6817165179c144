package archtest

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// kzfast accepts an undeclared kz prefix, but editors and other XML tools do not.
func TestExamplesDeclareTheirNamespace(t *testing.T) {
	example := regexp.MustCompile(`(?ms)^<gateway-config.*?</gateway-config>`)
	for _, pattern := range []string{"../../*.md", "../../docs/*.md", "../../docs/*/*.md"} {
		pages, err := filepath.Glob(pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no pages match %s: %v", pattern, err)
		}
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			for _, file := range example.FindAll(text, -1) {
				if bytes.Contains(file, []byte("kz:")) && !bytes.Contains(file, []byte("xmlns:kz=")) {
					t.Errorf(`%s: add xmlns:kz="urn:kzfast:config:1" to <gateway-config>`, page)
				}
			}
		}
	}
}
