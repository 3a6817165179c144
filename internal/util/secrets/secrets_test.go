package secrets

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

func TestHide(t *testing.T) {
	for text, want := range map[string]string{
		"nothing":                                  "nothing",
		"https://example.com:8443/@scope/a@b":      "https://example.com:8443/@scope/a@b",
		"https://[2001:db8::1]:8443/x@y":           "https://[2001:db8::1]:8443/x@y",
		"https://[2001:db8::1]/x@y":                "https://[2001:db8::1]/x@y",
		"tcp://@eth0:5942, tcp://[@eth0]:5942":     "tcp://@eth0:5942, tcp://[@eth0]:5942",
		"https://u:p@example.com/":                 "https://(secret)@example.com/",
		"https://u:p@ss@example.com/":              "https://(secret)@example.com/",
		"https://u:p/ss@example.com/":              "https://(secret)@example.com/",
		"https://u:p?s#s@example.com/":             "https://(secret)@example.com/",
		"https://u:p@s/s@example.com/":             "https://(secret)@example.com/",
		"https://token@example.com":                "https://(secret)@example.com",
		"ws://u:p ss@example.com/y is no URI":      "ws://(secret)@example.com/y is no URI",
		`parse "https://u:p\"s@s@e.com/": no`:      `parse "https://(secret)@e.com/": no`,
		"ws://h:80 or ws://${h}:${p} or tcp://@e":  "ws://h:80 or ws://${h}:${p} or tcp://@e",
		"https://:p@example.com":                   "https://(secret)@example.com",
		"https://example.com/a?code=x&y&z=&=":      "https://example.com/a?code=(secret)&(secret)&z=&=",
		"https://example.com/a?code=x#token":       "https://example.com/a?code=(secret)#(secret)",
		"https://example.com/#token":               "https://example.com/#(secret)",
		`Get "https://e.com/?code=x": EOF`:         `Get "https://e.com/?code=(secret)": EOF`,
		"https://e.com/?code=x: no; ldap://u:p@h.": "https://e.com/?code=(secret): no; ldap://(secret)@h.",
		"ws://h:8000: in use":                      "ws://h:8000: in use",
	} {
		if got := Hide(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestError(t *testing.T) {
	if Error(nil) != nil || Error(fs.ErrExist) != fs.ErrExist {
		t.Error("an error without a secret is another one")
	}
	err := Error(fmt.Errorf("https://u:p@h/: %w", fs.ErrExist))
	if !errors.Is(err, fs.ErrExist) || err.Error() != "https://(secret)@h/: file already exists" {
		t.Errorf("got %v", err)
	}
}

func FuzzHide(f *testing.F) {
	f.Add("geheim", "/a@b?x")
	f.Fuzz(func(t *testing.T, password, path string) {
		once := Hide("see https://joe:" + password + "@example.com" + path)
		if Hide(once) != once {
			t.Errorf("%q is %q the second time", once, Hide(once))
		}
		if port := strings.TrimLeft(password, "0123456789"); port != password && port != "" && strings.ContainsAny(port[:1], "/?#") {
			return // it reads as a host with a port, and a path
		}
		if len(password) < 4 || strings.ContainsFunc(password, ends) || strings.Contains("see https://(secret)@example.com(secret)"+path, password) {
			return
		}
		if strings.Contains(once, password) {
			t.Errorf("%q is shown in %q", password, once)
		}
	})
}
