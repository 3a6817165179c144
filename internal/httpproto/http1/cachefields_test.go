package http1

import "testing"

func TestOverridesCacheControl(t *testing.T) {
	for name, want := range map[string]bool{
		"CDN-Cache-Control":        true,
		"vercel-cdn-cache-control": true,
		"Akamai-Cache-Control":     true,
		"Edge-Control":             true,
		"X-Accel-Expires":          true,
		"Cache-Control":            false,
		"Expires":                  false,
	} {
		if got := OverridesCacheControl(Field{Name: []byte(name)}); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
