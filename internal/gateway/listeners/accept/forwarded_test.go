package accept

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
)

// Only what our own proxies have written counts.
func TestForwardedClient(t *testing.T) {
	ours := proxies{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("2001:db8:1::/48")}
	const peer = "10.0.0.1:5555"
	for _, c := range []struct {
		name, peer       string
		common, standard []string
		want             string
	}{
		{"no header", peer, nil, nil, peer},
		{"stranger", "203.0.113.1:1", []string{"198.51.100.7"}, []string{"for=198.51.100.7"}, "203.0.113.1:1"},
		{"one", peer, []string{"198.51.100.7"}, nil, "198.51.100.7:0"},
		{"with port", peer, []string{"198.51.100.7:4444"}, nil, "198.51.100.7:4444"},
		{"IPv6", peer, []string{"2001:db8::7"}, nil, "[2001:db8::7]:0"},
		{"mapped peer", "[::ffff:10.0.0.1]:5555", []string{"198.51.100.7"}, nil, "198.51.100.7:0"},
		{"invented by the client", peer, []string{"1.1.1.1, 198.51.100.7"}, nil, "198.51.100.7:0"},
		{"invented, on a line of its own", peer, []string{"1.1.1.1", "198.51.100.7"}, nil, "198.51.100.7:0"},
		{"two proxies", peer, []string{"1.1.1.1, 198.51.100.7, 2001:db8:1::9, 10.9.9.9"}, nil, "198.51.100.7:0"},
		{"a client in our networks", peer, []string{"10.0.0.3, 10.0.0.2"}, nil, "10.0.0.3:0"},
		{"unknown", peer, []string{"198.51.100.7, unknown"}, nil, peer},
		{"unknown to the first proxy", peer, []string{"1.1.1.1, unknown, 10.0.0.2"}, nil, "10.0.0.2:0"},
		{"empty", peer, []string{""}, nil, peer},
		{"standard", peer, nil, []string{`for=1.1.1.1, For="198.51.100.7:4444";proto=https;by=10.0.0.1`}, "198.51.100.7:4444"},
		{"standard IPv6", peer, nil, []string{`proto=https; for="[2001:db8::7]"`}, "[2001:db8::7]:0"},
		{"comma in quotes", peer, nil, []string{`for=198.51.100.7;host="a,for=1.1.1.1"`}, "198.51.100.7:0"},
		{"escaped quotes", peer, nil, []string{`for=198.51.100.7;host="a\",b\",for=1.1.1.1;x=\""`}, "198.51.100.7:0"},
		{"two addresses in one element", peer, nil, []string{"for=198.51.100.7;for=1.1.1.1"}, peer},
		{"hidden", peer, nil, []string{"for=_hidden"}, peer},
		{"agreement", peer, []string{"198.51.100.7"}, []string{"for=198.51.100.7"}, "198.51.100.7:0"},
		{"one of them invented", peer, []string{"198.51.100.7"}, []string{"for=1.1.1.1"}, peer},
	} {
		header := http.Header{"X-Forwarded-For": c.common, "Forwarded": c.standard}
		if got, _ := ours.client(netip.MustParseAddrPort(c.peer), header.Values); got.String() != c.want {
			t.Errorf("%s: %v, want %s", c.name, got, c.want)
		}
	}
}

func TestEmptyForwardedForElementsAreIgnored(t *testing.T) {
	ours, peer := proxies{netip.MustParsePrefix("10.0.0.0/8")}, netip.MustParseAddrPort("10.0.0.1:5555")
	for lines, want := range map[string]string{
		"198.51.100.7,": "198.51.100.7", "198.51.100.7, ,, 10.0.0.2 ,": "198.51.100.7", "198.51.100.7\n": "198.51.100.7",
		", ,10.0.0.2": "10.0.0.2", ",\n": "10.0.0.1",
	} {
		header := http.Header{"X-Forwarded-For": strings.Split(lines, "\n")}
		if got, certain := ours.client(peer, header.Values); got.Addr().String() != want || !certain {
			t.Errorf("%q: got %v, certain %v; want %s", lines, got, certain, want)
		}
	}
}

// A client whose address is not certain is refused wherever networks are allowed or denied.
func TestForwardedFollowsTheWholeGrammar(t *testing.T) {
	const client, uncertain = "198.51.100.7", "uncertain"
	ours, peer := proxies{netip.MustParsePrefix("10.0.0.0/8")}, netip.MustParseAddrPort("10.0.0.1:5555")
	for _, c := range []struct{ standard, alone, besideCommon string }{
		{"proto=https;host=localhost", "10.0.0.1", client},
		{"", "10.0.0.1", client},
		{";, ,", "10.0.0.1", client},
		{`host="a;for=1.1.1.1"`, "10.0.0.1", client},
		{"for=1.1.1.1, proto=https", uncertain, client},
		{"proto=https, for=10.0.0.2", uncertain, client},
		{"for=unknown", uncertain, client},
		{`for="UNKNOWN:80"`, uncertain, client},
		{`for="_hidden:_port"`, uncertain, client},
		{`for="198.51.100.7:_port"`, client, client},
		{`for="[::ffff:198.51.100.7]:_port"`, client, client},
		{`for="198.51.100.\7"`, client, client},
		{`;FOR=198.51.100.7;;ext="a\\";by=_lb;`, client, client},
		{`for=198.51.100.7;ext="\",for=1.1.1.1"`, client, client},
		{"for=198.51.100.7,, for=10.0.0.2 ,", client, client},
		{`ext="open, for=198.51.100.7;host="a:1"`, client, client},
		{"for=1.1.1.1", "1.1.1.1", uncertain},
		{"for=", uncertain, uncertain},
		{"for=nonsense", uncertain, uncertain},
		{"for=198.51.100.7;for=_a", uncertain, uncertain},
	} {
		for i, want := range []string{c.alone, c.besideCommon} {
			header := http.Header{"Forwarded": {c.standard}}
			if i == 1 {
				header.Set("X-Forwarded-For", client)
			}
			got := uncertain
			if addr, certain := ours.client(peer, header.Values); certain {
				got = addr.Addr().String()
			}
			if got != want {
				t.Errorf("%v: %s, want %s", header, got, want)
			}
		}
	}
}

func FuzzForwarded(f *testing.F) {
	f.Add(`1.1.1.1, [2001:db8::7]:80`, `for="[::1]:5";by=x, for=_a`)
	f.Fuzz(func(t *testing.T, common, standard string) {
		ours := proxies{netip.MustParsePrefix("10.0.0.0/8")}
		peer := netip.MustParseAddrPort("10.0.0.1:1")
		written := http.Header{"X-Forwarded-For": {common, "198.51.100.7"}, "Forwarded": {standard, "for=198.51.100.7"}}
		if got, certain := ours.client(peer, written.Values); !certain || got.Addr().String() != "198.51.100.7" {
			t.Errorf("%q, %q in front of what the proxy wrote: %v", common, standard, got)
		}
		ours.client(peer, http.Header{"X-Forwarded-For": {common}, "Forwarded": {standard}}.Values)
	})
}

func TestChainOfProxiesIsFollowedUpToItsLimit(t *testing.T) {
	ours, peer := proxies{netip.MustParsePrefix("10.0.0.0/8")}, netip.MustParseAddrPort("10.0.0.1:5555")
	for hops, want := range map[int]string{maxHops - 1: "198.51.100.7", maxHops: "10.0.0.2"} {
		header := http.Header{"X-Forwarded-For": {"198.51.100.7" + strings.Repeat(", 10.0.0.2", hops)}}
		if got, _ := ours.client(peer, header.Values); got.Addr().String() != want {
			t.Errorf("behind %d proxies: client %v, want %s", hops, got, want)
		}
	}
}
