package certs

import (
	"bytes"
	"os"
	"testing"
)

func TestInheritedStoreServesWhatWasInUse(t *testing.T) {
	const host = "gw.example.com"
	first, renewed := issue(t, host, -day, 9*day, nil, nil), issue(t, host, -day, 90*day, nil, nil)
	file := t.TempDir() + "/gw.pem"
	put(t, file, bundle(t, first))
	o := Options{File: file, Serving: true, Hosts: []string{host}}
	old := open(t, o)
	for _, text := range [][]byte{bundle(t, renewed), bundle(t, issue(t, "other.example.com", -day, day, nil, nil)), []byte("damaged")} {
		put(t, file, text)
		old.Refresh()
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}

	o.Inherited = old.Contents()
	s := open(t, o)
	s.Refresh()
	if !bytes.Equal(served(t, s, host)[0], renewed.Raw) || len(s.Refused()) != 1 {
		t.Errorf("want the renewed certificate and one refused file, got %v", s.Refused())
	}
	put(t, file, bundle(t, first))
	s.Refresh()
	if !bytes.Equal(served(t, s, host)[0], first.Raw) || len(s.Refused()) != 0 {
		t.Errorf("the store does not follow its file: %v", s.Refused())
	}
}
