//go:build linux

package sessions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestExceptionsQuoteTheManual(t *testing.T) {
	for _, x := range exceptions {
		page, err := os.ReadFile(filepath.Join("../../../../docs/reference", x.page))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(page), x.quote) {
			t.Errorf("%s does not say %q; delete the exception if the manual no longer promises it", x.page, x.quote)
		}
	}
}
