package resume

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// editFields applies edit to header lines that "|" separates.
func editFields(text string, edit func([]http1.Field) []http1.Field) string {
	fields := parseHeader(strings.ReplaceAll(text, "|", "\n") + "\n")
	var lines []string
	for _, f := range edit(fields[:len(fields)-1]) {
		lines = append(lines, string(f.Name)+":"+string(f.Value))
	}
	return strings.Join(lines, "|")
}

func TestFirstResponseCannotBeCached(t *testing.T) {
	for from, want := range map[string]string{
		"A:b":                             "A:b|Cache-Control:no-store",
		"cache-control:max-age=60":        "cache-control:max-age=60, no-store",
		"Cache-Control:no-cache":          "Cache-Control:no-cache",
		"Cache-Control:no-cache|ETag:1":   "Cache-Control:no-cache, no-store|ETag:1",
		"Cache-Control:private, no-store": "Cache-Control:private, no-store",
		"Surrogate-Control:max-age=60":    "Cache-Control:no-store",
	} {
		if got := editFields(from, forbidCaching); got != want {
			t.Errorf("%s: got %s, want %s", from, got, want)
		}
	}
}

func TestRelabeledGzipVariesByItsDecoder(t *testing.T) {
	if got := editFields("Content-Type:a/b|Content-Encoding:gzip", relabelGzip); !strings.Contains(got, "Vary:"+DecodesHeader) {
		t.Errorf("got %s", got)
	}
}

func TestOnlyRedirectsThatMayLeaveTheOriginAreHidden(t *testing.T) {
	for _, c := range []struct {
		status   int
		location string
		isHidden bool
	}{{303, "https://store.test/a", true}, {302, "//store.test/a", true}, {303, "/a", false}, {307, "https://store.test/a", false}, {201, "https://store.test/a", false}} {
		got := editFields("Location:"+c.location, func(fields []http1.Field) []http1.Field {
			HideRedirect(c.status, fields)
			return fields
		})
		if strings.HasPrefix(got, "Kz-Location:") != c.isHidden {
			t.Errorf("%d: got %s", c.status, got)
		}
	}
}
