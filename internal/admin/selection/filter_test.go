package selection

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

var noon = time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)

var someone = api.Session{
	Member: "tcp://10.0.0.1:5942", ID: 7, Service: "echo", Type: "echo", Transport: "ws", Client: netip.MustParseAddrPort("192.0.2.9:4000"),
	User: "joe", Opened: noon.Add(-time.Hour), Active: noon.Add(-time.Minute), BytesIn: 1500, Balanced: true,
}

func TestFilters(t *testing.T) {
	for text, want := range map[string]bool{
		"user=joe": true, "user=jo": false, "user!=ann": true, "user~o": true, "user!~o": false, "user^=jo": true, "user$=oe": true,
		"user?": true, "!user": false, "!closing": true, "balanced=true": true, "bytesOut?": false,
		"bytesIn>1k": true, "bytesIn>=1.5k": true, "bytesIn<1500": false, "bytesIn=1500": true, "bytesIn>1M": false,
		"age>10m": true, "age<10m": false, "age>=1h": true, "idle<2m": true, "idle>2m": false, "opened<2026-12-18T11:30:00Z": true,
		"client=192.0.2.9": true, "client=192.0.2.9:4000": true, "client=192.0.2.9:1": false, "client=192.0.2.0/24": true, "client!=192.0.2.0/24": false,
		"client^=192.": true, "client>192.0.2.8": true, "user=": false, "member~10.0.0.1": true,
	} {
		f, err := fields.parseFilter(text, noon)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if got := f(&someone); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}

func TestFilterFaults(t *testing.T) {
	for text, names := range map[string]string{
		"usr=joe": "fields are member, id, service", "": "fields are", "user": "user?", "age>5": "10m", "bytesIn>x": "10k", "bytesIn>-1": "number",
		"bytesIn=NaN": "number", "client=joe": "10.1.0.0/16", "balanced=maybe": "true or false", "opened>now": "2026", "!usr": "fields are", "user%5": "operator",
	} {
		if _, err := fields.parseFilter(text, noon); err == nil || !strings.Contains(err.Error(), names) {
			t.Errorf("%q: %v; want %q in it", text, err, names)
		}
	}
}

func FuzzFilter(f *testing.F) {
	for _, seed := range []string{"user=joe", "!user", "age>10m", "client=10.0.0.0/8", "bytesIn<=1.5G", "idle?", "user^="} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		filter, err := fields.parseFilter(text, noon)
		if err != nil {
			return
		}
		filter(&someone)
		filter(&api.Session{})
		if !slices.ContainsFunc(fields, func(f field) bool { return strings.HasPrefix(strings.TrimPrefix(text, "!"), f.name) }) {
			t.Errorf("%q has no field and is taken", text)
		}
	})
}

func TestMistypedValueNamesTheValidOnes(t *testing.T) {
	for text, want := range map[string]string{"closedBy=server": "client, backend", "cause!=lsot": "closed, lost"} {
		if _, err := closedFields.parseFilter(text, noon); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q in it", text, err, want)
		}
	}
}
