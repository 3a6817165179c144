package auth

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestClaimNamesMayHaveDots(t *testing.T) {
	var claims map[string]any
	if err := json.Unmarshal([]byte(`{"a.b": "top", "a": {"b": "inner", "c.d": "leaf"},
		"resource_access": {"app.example": {}, "app.example.com": {"roles": ["admin"]}}, "https://example.com/app": {"roles": "x y"}}`), &claims); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][]string{
		"a.b": {"top"}, "a.c.d": {"leaf"}, "resource_access.app.example.com.roles": {"admin"}, "https://example.com/app.roles": {"x", "y"},
		"a.c": nil, "resource_access.app.roles": nil, ".": nil,
	} {
		if got := words(claim(claims, name)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestUserNameMayBeANumber(t *testing.T) {
	for text, want := range map[string]string{`"joe"`: "joe", `42`: "42", `123456789012345`: "123456789012345", `1.5`: "", `9007199254740993`: "", `true`: ""} {
		var v any
		if err := json.Unmarshal([]byte(text), &v); err != nil || userName(v) != want {
			t.Errorf("%s: got %q, %v; want %q", text, userName(v), err, want)
		}
	}
}
