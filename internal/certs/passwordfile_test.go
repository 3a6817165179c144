package certs

import (
	"os"
	"path/filepath"
	"testing"
)

// The password is what somebody typed, however his editor has saved it.
func TestPasswordFileOfAnyEditor(t *testing.T) {
	for name, text := range map[string]string{
		"plain":              "changeit",
		"Windows":            "changeit\r\n",
		"with a mark":        "\xef\xbb\xbfchangeit\r\n",
		"Windows, Unicode":   "\xff\xfec\x00h\x00a\x00n\x00g\x00e\x00i\x00t\x00\r\x00\n\x00",
		"with a second line": "changeit\n# für später",
	} {
		file := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if s, err := Open(Options{File: "testdata/store.p12", PasswordFile: file, Serving: true}); err != nil {
			t.Errorf("%s: %v", name, err)
		} else {
			s.Close()
		}
	}
}
