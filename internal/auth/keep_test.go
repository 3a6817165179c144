package auth

import (
	"bytes"
	"encoding/gob"
	"net/netip"
	"testing"
)

// Nobody gets more tries because the process was replaced.
func TestFailuresOutliveTheImage(t *testing.T) {
	client, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	f := &Failures{OfUser: 3, OfClient: 5}
	f.passed("cat", other)
	for range 4 {
		f.failed("ann", client)
	}
	f.failed("bob", other)
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(f.Keep()); err != nil {
		t.Fatal(err)
	}
	var list []KeptFailures
	if err := gob.NewDecoder(&b).Decode(&list); err != nil {
		t.Fatal(err)
	}
	next := &Failures{OfUser: 3, OfClient: 5}
	next.Resume(list)
	for _, f := range []*Failures{f, next} {
		if !f.exceeded("ann", other) || f.exceeded("bob", client) || f.exceeded("cat", other) {
			t.Errorf("ann %t, bob %t, cat %t", f.exceeded("ann", other), f.exceeded("bob", client), f.exceeded("cat", other))
		}
	}
	next.failed("bob", other)
	next.failed("bob", other)
	if !next.exceeded("bob", client) {
		t.Error("the first failure of bob is forgotten")
	}
	if new(Failures).Resume(list); (*Failures)(nil).Keep() != nil {
		t.Error("there is something of nothing")
	}
}
