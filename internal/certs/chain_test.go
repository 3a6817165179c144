package certs

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestSharedIntermediateIsOneCandidate(t *testing.T) {
	const year = 365 * 24 * time.Hour
	root := issue(t, "root", -year, year, nil, nil)
	expired := issue(t, "intermediate", -year, -time.Hour, root, nil)
	current := issue(t, "intermediate", -year, year, root, expired)
	leaf := issue(t, "gw.example.com", -time.Hour, year, current, nil)
	a := &authorities{bySubject: make(map[string][]*x509.Certificate)}
	for range 100 {
		first, second := *expired.Certificate, *current.Certificate // each file has its own copies
		a.add([]*x509.Certificate{&first, &second})
	}
	if n := len(a.bySubject[string(leaf.RawIssuer)]); n != 2 {
		t.Errorf("each chain considers %d issuers, want 2", n)
	}
	if !current.Equal(a.issuer(leaf.Certificate, time.Now())) {
		t.Error("the valid intermediate was not chosen")
	}
}
