package certs

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"
)

// twoAuthorities is a truststore as it should be.
func twoAuthorities(t *testing.T) (text string, names []string) {
	for _, host := range []string{"one", "two"} {
		_, authority, err := Make(time.Now().AddDate(1, 0, 0), host)
		if err != nil {
			t.Fatal(err)
		}
		text += string(authority)
		names = append(names, "kzfast development "+host)
	}
	return text, names
}

const begin, end = "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----"

// However people save, cut and paste certificates, all of them are read.
func TestEveryCertificateCounts(t *testing.T) {
	good, names := twoAuthorities(t)
	second := strings.LastIndex(good, begin)
	utf16 := func(text string) string {
		b, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for name, text := range map[string]string{
		"byte order mark":               "\ufeff" + good,
		"byte order mark between them":  good[:second] + "\ufeff" + good[second:],
		"Windows":                       strings.ReplaceAll(good, "\n", "\r\n"),
		"old Macintosh":                 strings.ReplaceAll(good, "\n", "\r"),
		"UTF-16":                        utf16(good),
		"UTF-16 behind UTF-8":           good[:second] + utf16(good[second:]),
		"indented":                      "  " + strings.ReplaceAll(good, "\n", "\n  "),
		"no line end between them":      strings.Replace(good, end+"\n", end, 1),
		"a dash lost before BEGIN":      good[:second] + good[second+1:],
		"a dash lost behind BEGIN":      strings.Replace(good, begin, begin[:len(begin)-1], 1),
		"a dash lost before END":        strings.Replace(good, end, end[1:], 1),
		"a dash and the line end lost":  strings.Replace(good, end+"\n", end[:len(end)-1], 1),
		"one line":                      strings.ReplaceAll(good, "\n", " "),
		"a variable of the environment": strings.ReplaceAll(good, "\n", `\n`),
		"empty lines within":            strings.ReplaceAll(good, "\n", "\n\n"),
		"no line end at the end":        strings.TrimSpace(good),
		"text around them":              "Bag Attributes\n  name: x -- y\n" + good[:second] + "The se\xe9cond -\n=====\n" + good[second:] + "\x1a",
		"another one as a comment":      good + "# " + strings.ReplaceAll(strings.TrimSpace(good), "\n", "\n#"),
		"blanks of a web page":          strings.ReplaceAll(good, "MII", "\u00a0MII"),
		"headers":                       strings.Replace(good, begin+"\n", begin+"\nComment: x\n\n", 1),
		"another name for it":           strings.ReplaceAll(good, "CERTIFICATE", "X509 CERTIFICATE"),
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "trust.pem")
			put(t, file, []byte(text))
			s := open(t, Options{File: file})
			if got := trusted(s); !slices.Equal(got, names) || s.Unused() != nil {
				t.Errorf("trusted %q, unused %q", got, s.Unused())
			}
		})
	}
}

func trusted(s *Store) (names []string) {
	for _, c := range s.Trusted() {
		names = append(names, c.Subject.CommonName)
	}
	return names
}

// What cannot be read is an error that names the line.
func TestUnreadableBlock(t *testing.T) {
	good, _ := twoAuthorities(t)
	second := strings.LastIndex(good, begin)
	at := strings.Count(good[:second], "\n") + 1 // its line
	last := strings.Count(good, "\n")
	swap := func(old, new string) string { return good[:second] + strings.Replace(good[second:], old, new, 1) }
	for _, c := range []struct {
		name, text string
		line       int
	}{
		{"the beginning lost", swap(begin+"\n", ""), at},
		{"the beginning damaged", swap(begin, "BEGIN CERTIFICATE"), at + 1},
		{"both lost", swap(begin+"\n", "")[:len(good)-len(begin)-1-len(end)-1], at},
		{"the end lost", swap(end, ""), at},
		{"the end of the first lost", strings.Replace(good, end, "", 1), 1},
		{"another end", swap(end, "-----END PRIVATE KEY-----"), at},
		{"cut off", good[:len(good)-200], at},
		{"a foreign character", good[:second+len(begin)+70] + "?" + good[second+len(begin)+71:], at + 2},
		{"marks of an e-mail", swap("MII", "> MII"), at + 1},
		{"a line lost", swap(good[second+len(begin)+1:second+len(begin)+66], ""), at},
		{"an encrypted key", good + "-----BEGIN ENCRYPTED PRIVATE KEY-----\nMAA=\n-----END ENCRYPTED PRIVATE KEY-----\n", last + 1},
		{"an encrypted key of old", good + "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nMAA=\n-----END RSA PRIVATE KEY-----\n", last + 1},
		{"a key of OpenSSH", good + "-----BEGIN OPENSSH PRIVATE KEY-----\nMAA=\n-----END OPENSSH PRIVATE KEY-----\n", last + 1},
	} {
		file := filepath.Join(t.TempDir(), "trust.pem")
		put(t, file, []byte(c.text))
		s, err := Open(Options{File: file})
		if err == nil {
			s.Close()
		}
		if want := fmt.Sprintf("%s:%d: ", file, c.line); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", c.name, err, want)
		}
	}
}

// What is whole but of no use is skipped, and named with its line at the start and after a change.
func TestUnusedParts(t *testing.T) {
	good, names := twoAuthorities(t)
	file := filepath.Join(t.TempDir(), "trust.pem")
	crl := "-----BEGIN X509 CRL-----\nMAA=\n-----END X509 CRL-----\n"
	odd := "-----BEGIN CERTIFICATE-----\nMAMCAQE=\n-----END CERTIFICATE-----\n"
	put(t, file, []byte(crl+good+odd))
	log := new(lines)
	s := open(t, Options{File: file, Log: slog.New(slog.NewTextHandler(log, nil))})
	for i, want := range []string{file + ":1: a X509 CRL is not used here", fmt.Sprintf("%s:%d: a certificate is of a kind that cannot be used", file, strings.Count(crl+good, "\n")+1)} {
		if got := s.Unused(); len(got) != 2 || !strings.HasPrefix(got[i], want) || !strings.Contains(log.text, want) {
			t.Errorf("%q, want %q; log:\n%s", got, want, log.text)
		}
	}
	if got := trusted(s); !slices.Equal(got, names) {
		t.Errorf("trusted are %q", got)
	}
	put(t, file, []byte(good+strings.Repeat(crl, 12)))
	log.await(t, "2 more parts are not used")
}

// Certificates come as Windows and OpenSSL export them, too.
func TestOtherFiles(t *testing.T) {
	for file, want := range map[string]struct {
		kind  string
		names []string
	}{
		"plain.der":   {"DER", []string{"one.example.com"}},
		"chain.p7b":   {"PKCS7", []string{"one.example.com", "two.example.com"}},
		"chain.p7c":   {"PEM", []string{"one.example.com", "two.example.com"}}, // the same as text
		"trusted.pem": {"PEM", []string{"one.example.com"}},                    // the second is rejected for servers
	} {
		s := open(t, Options{File: "testdata/" + file})
		if got := trusted(s); s.Type() != want.kind || !slices.Equal(got, want.names) {
			t.Errorf("%s: %s with %q", file, s.Type(), got)
		}
		if unused := s.Unused(); len(unused) != 0 && file != "trusted.pem" || file == "trusted.pem" && !strings.Contains(strings.Join(unused, ""), "its file rejects it for TLS") {
			t.Errorf("%s: unused %q", file, unused)
		}
	}
	s := open(t, Options{File: "testdata/plain.der", Key: "testdata/plainkey.der", Serving: true})
	if len(s.Certificates()) != 1 {
		t.Error("no certificate with its key")
	}
}

// Any text gives an answer, and what is read of it is read again from what encoding/pem writes.
func FuzzBlocks(f *testing.F) {
	for _, name := range []string{"plain.pem", "plain.key", "chain.p7c", "trusted.pem"} {
		data, err := os.ReadFile("testdata/" + name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
		f.Add(bytes.ReplaceAll(data, []byte("\n"), []byte(" ")))
		f.Add(bytes.ReplaceAll(data, []byte("-----"), []byte("---")))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		list, err := blocks(text)
		if err != nil {
			return
		}
		var again bytes.Buffer
		for _, b := range list {
			pem.Encode(&again, &pem.Block{Type: b.kind, Bytes: b.der})
		}
		second, err := blocks(again.Bytes())
		if err != nil || len(second) != len(list) {
			t.Fatalf("%d blocks, then %d: %v\n%s", len(list), len(second), err, again.Bytes())
		}
		for i := range list {
			if list[i].kind != second[i].kind || !bytes.Equal(list[i].der, second[i].der) {
				t.Errorf("block %d is %+v, then %+v", i, list[i], second[i])
			}
		}
	})
}
