package conf

import (
	"encoding/xml"
	"io"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// TestAddresses holds the files to the addresses the runner uses.
func TestAddresses(t *testing.T) {
	known := slices.Concat([]string{BackTCP, Source, BackHTTP, Origin, Balancee, BalanceeTLS, Public, Direct}, Members, Clusters, Backs)
	entries, err := Files.ReadDir(".")
	if err != nil || len(entries) == 0 {
		t.Fatalf("no files: %v", err)
	}
	for _, e := range entries {
		f, err := Files.Open(e.Name())
		if err != nil {
			t.Fatal(err)
		}
		var front bool
		d := xml.NewDecoder(f)
		var element string
		for {
			tok, err := d.Token()
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatalf("%s: %v", e.Name(), err)
			}
			switch tok := tok.(type) {
			case xml.StartElement:
				element = tok.Name.Local
			case xml.EndElement:
				element = ""
			case xml.CharData:
				if !slices.Contains([]string{"accept", "connect", "balance"}, element) {
					continue
				}
				u, err := url.Parse(strings.ReplaceAll(string(tok), "${member}", "1"))
				if err != nil || !slices.Contains(known, u.Host) {
					t.Errorf("%s: <%s>%s: address not in conf.go (%v)", e.Name(), element, tok, err)
					continue
				}
				front = front || element == "accept" && u.Host == Front
			}
		}
		f.Close()
		if !front {
			t.Errorf("%s: nothing accepts on %s", e.Name(), Front)
		}
	}
}
