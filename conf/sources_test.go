package conf

import (
	"strings"
	"testing"
)

func proxyFrom(sources string) string {
	return `<service><name>p</name><accept>ws://10.0.0.1:8000/</accept><connect>tcp://10.0.0.50:9000</connect><type>proxy</type>
<connect-options><kz:connect.source>` + sources + `</kz:connect.source></connect-options></service>`
}

func TestSourceAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.7":                   "10.0.0.7",
		" 10.0.0.7 ;\n 10.0.0.1, ":   "10.0.0.7, 10.0.0.1",
		"10.0.0.7 10.0.0.0/24":       "10.0.0.7, 10.0.0.1",
		"10.0.0.7/8":                 "10.0.0.1, 10.0.0.7",
		"127.0.0.0/30,::/0,10.0.0.1": "127.0.0.1, 127.0.0.2, 127.0.0.3, 10.0.0.1, ::1",
	} {
		c := mustParse(t, "m.xml", proxyFrom(text))
		addrs, err := c.Services[0].ConnectOptions.SourceAddrs(testHost())
		if got := addrList(addrs); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
		if ds := c.CheckHost(testHost()); len(ds) > 0 {
			t.Errorf("%q: %s", text, ds)
		}
	}
}

func TestWrongSourceAddresses(t *testing.T) {
	for _, tt := range []struct {
		text, want string
		fails      bool
	}{
		{"10.0.0.1:4000", "examples: 10.0.0.0/8", true},
		{"eth0", "examples: 10.0.0.0/8", true},
		{"0.0.0.0", "name addresses of this host", true},
		{"224.0.0.1", "name addresses of this host", true},
		{"10.0.0.1,10.0.0.2", "10.0.0.2 is not an address of this host; add it to an interface", true},
		{"10.1.0.0/16", "no address in 10.1.0.0/16; add addresses", true},
		{visitor.String(), "fail until it is", false},
		{"::1,127.0.0.2", "reaches 10.0.0.50", false},
	} {
		c, ds := Parse("m.xml", []byte(document(proxyFrom(tt.text))), Options{})
		if !ds.Failed() {
			ds = c.CheckHost(testHost())
		}
		if got := ds.String(); ds.Failed() != tt.fails || !strings.Contains(got, "m.xml:2:") || !strings.Contains(got, tt.want) {
			t.Errorf("%q: %s\nwant line 2 and %q", tt.text, got, tt.want)
		}
	}
}
