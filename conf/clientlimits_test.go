package conf

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
)

func limitedService(kind, tag, value string) string {
	return fmt.Sprintf("<service><name>a</name><accept>ws://localhost:8000/a</accept><type>%s</type><accept-options>\n<kz:%s>%s</kz:%[2]s></accept-options></service>", kind, tag, value)
}

func TestClientLimitsAreReadAsPeopleTypeThem(t *testing.T) {
	everywhere := []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	for _, c := range []struct {
		tag, values string
		want        ClientLimits
	}{
		{"client.connections", "20| 20 |020", ClientLimits{Connections: 20}},
		{"client.connections", "0|Unlimited|OFF|none", ClientLimits{}},
		{"client.allow", "All|0.0.0.0/0 , ::/0", ClientLimits{Allow: everywhere}},
		{"client.handshake.burst", "5| 05 ", ClientLimits{HandshakeBurst: 5}},
		{"user.connections", "3| 03 ", ClientLimits{UserConnections: 3}},
		{"user.connections", "Unlimited|off", ClientLimits{}},
		{"client.handshake.rate", "10|10/s|10r/s|10 / S|10 per second|10 requests/sec", ClientLimits{HandshakeRate: Frequency{10, time.Second}}},
		{"client.handshake.rate", "30/min|30r/m|30 Per Minute|30/60s|30 / 1 min", ClientLimits{HandshakeRate: Frequency{30, time.Minute}}},
		{"client.message.rate", "0.5/s|.5 msg/s|0.5 messages per second", ClientLimits{MessageRate: Frequency{0.5, time.Second}}},
		{"client.byte.rate", "1 MB/s|1MB|1 mb/s|1 MB / Sec|1000 kb per second|8 Mbit/s|8 MBIT/S|8 Mbps|1000000|1000000 bytes/s", ClientLimits{ByteRate: 1e6}},
		{"client.byte.rate", "64k|64K/s|64 KiB/s|64 kib", ClientLimits{ByteRate: 64 << 10}},
		{"client.ipv6.prefix", "56|/56", ClientLimits{IPv6Prefix: 56}},
		{"client.deny", "ALL|0.0.0.0/0, ::/0|1.2.3.4/0\n::/0", ClientLimits{Deny: everywhere}},
		{"client.deny", "None", ClientLimits{}},
	} {
		c.want.Service, c.want.IPv6Prefix = "a", cmp.Or(c.want.IPv6Prefix, 64)
		for value := range strings.SplitSeq(c.values, "|") {
			got := mustParse(t, "a.xml", limitedService("echo", c.tag, value)).Services[0].AcceptOptions.Clients
			if at := got.Places["kz:"+c.tag]; at.Line == 0 {
				t.Errorf("%s %q has no place", c.tag, value)
			}
			if got.Places = nil; !reflect.DeepEqual(got, c.want) {
				t.Errorf("%s %q: got %+v, want %+v", c.tag, value, got, c.want)
			}
		}
	}
}

func TestWrongClientLimitNamesPlaceAndRemedy(t *testing.T) {
	for _, c := range []struct{ kind, tag, values, remedy string }{
		{"echo", "client.connections", "many|-1|1.25|", "whole number such as 100"},
		{"echo", "client.connections", "10,000", "write 10000"},
		{"echo", "client.handshake.rate", "fast|10/|0/s|10/0s|1/week|10/fortnight|10 MB/s", "examples: 10/s"},
		{"echo", "client.message.rate", "1.000/s", "write 1000/s or 1/s"},
		{"echo", "client.byte.rate", "1 Mb/s|1 mbps|1 MB/min|0 MB/s|1 XB", "8 Mbit/s"},
		{"echo", "client.ipv6.prefix", "0|129", "from 1 to 128"},
		{"echo", "client.allow", "example.com|10.0.0.0/33|10.*", "10.0.0.0/8"},
		{"echo", "client.deny", "example.com|10.0.0.1-10.0.0.9", "10.0.0.0/8"},
		{"echo", "user.connections", "many|-1", "whole number such as 100"},
		{"echo", "client.handshake.burst", "0|many", "whole number from 1"},
		{"echo", "client.allow", "10.0.0.1, 10.0.0.300, 10.0.0.3", `"10.0.0.300" is not`},
		{"echo", "client.allow", "none", "write all"},
		{"echo", "client.allow", "10.0.0.0/8, 88.88.88.1/10", "covers all of 88.64.0.0/10"},
		{"echo", "client.deny", "10.0.0.1</kz:client.deny><kz:client.deny>10.0.0.2", "join the networks with commas"},
		{"echo", "client.connection", "5", "did you mean <kz:client.connections>?"},
		{"echo", "client.handshake.burst", "5", "add <kz:client.handshake.rate>"},
		{"echo", "user.connections", "5", "add a <realm-name>"},
		{"balancer", "client.message.rate", "5", "in the balanced services"},
	} {
		for value := range strings.SplitSeq(c.values, "|") {
			_, found := parseIn(t.TempDir(), "a.xml", limitedService(c.kind, c.tag, value), "")
			if text := fmt.Sprint(found); !strings.Contains(text, "a.xml:2") || !strings.Contains(text, c.remedy) {
				t.Errorf("%s %q: got %s, want line 2 and %q", c.tag, value, text, c.remedy)
			}
		}
	}
}
