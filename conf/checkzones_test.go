package conf

import (
	"strings"
	"testing"
)

// oneInterface is a host whose only interface is eth0.
type oneInterface struct{ SystemResolver }

func (oneInterface) Interfaces() ([]Interface, error) { return []Interface{{Name: "eth0"}}, nil }

func TestZonesThatCannotWork(t *testing.T) {
	const unsupported, escaped, missing = "zone is not supported", "is not decoded", "needs a zone"
	proxy := func(accept, connect, kind, more string) string {
		return "<accept>" + accept + "://127.0.0.1:8000</accept><connect>" + connect + "</connect><type>" + kind + "</type>" + more
	}
	transport := func(address string) string {
		return "<connect-options><http.transport>tcp://" + address + ":80</http.transport></connect-options>"
	}
	tunnel := func(endpoint, more string) string {
		return "<accept>ws://localhost:8000/</accept><type>echo</type><accept-options><kz:reverse>" + endpoint + "</kz:reverse>" + more + "</accept-options>"
	}
	const ownHost = "<connect-options><kz:connect.host>back-end</kz:connect.host></connect-options>"
	for service, want := range map[string]string{
		proxy("tcp", "tcp://[fe80::1%eth0]:80", "proxy", ""):                      "",
		proxy("tcp", "tcp://[fe80::1%2]:80", "proxy", ""):                         "",
		proxy("tcp", "tcp://[fe80::1%25eth0]:80", "proxy", ""):                    escaped,
		proxy("tcp", "tcp://[fe80::1]:80", "proxy", ""):                           missing,
		proxy("tcp", "tcp://[fe80::1%eth1]:80", "proxy", ""):                      "no interface eth1",
		proxy("tcp", "tcp://169.254.0.1:80", "proxy", ""):                         "",
		proxy("ws", "udp://[fe80::1%25eth0]:80", "proxy", ""):                     escaped,
		proxy("ws", "ws://[fe80::1%eth0]/", "proxy", ownHost):                     unsupported,
		proxy("ws", "ws://[2001:db8::1%25eth0]/", "proxy", ownHost):               unsupported,
		proxy("ws", "ws://[fe80::1%eth0]/", "proxy", ""):                          "",
		proxy("ws", "ws://[2001:db8::1]/", "proxy", ""):                           "",
		proxy("http", "http://[fe80::1%eth0]/", "http.proxy", ""):                 unsupported,
		proxy("http", "http://[fe80::1%25eth0]/", "http.proxy", ""):               unsupported,
		proxy("http", "http://[fe80::1%252]/", "http.proxy", ""):                  unsupported,
		proxy("http", "http://[::1%25lo]/", "http.proxy", ""):                     "",
		proxy("http", "http://app/", "http.proxy", transport("[fe80::1%eth0]")):   "",
		proxy("http", "http://app/", "http.proxy", transport("[fe80::1%25eth0]")): escaped,
		proxy("http", "http://app/", "http.proxy", "<accept-options><kz:forward.auth>http://[fe80::1%25eth0]/</kz:forward.auth></accept-options>"): unsupported,

		tunnel("ws://[fe80::1%eth0]:81/", ""): unsupported,
		tunnel("tcp://[fe80::1%eth0]:81", ""): "",
		tunnel("tcp://outer:81", "<kz:reverse.proxy>http://[fe80::1%25eth0]:3128</kz:reverse.proxy>"): escaped,
	} {
		text := `<gateway-config xmlns:kz="urn:kzfast:config:1"><service><name>s</name>` + service + "</service></gateway-config>"
		cfg, found := Parse("gateway.xml", []byte(text), Options{})
		if cfg == nil {
			t.Errorf("%s does not load: %v", service, found)
			continue
		}
		got := append(found, cfg.CheckHost(oneInterface{})...).String()
		if strings.Count(got, "cannot work") != min(len(want), 1) || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", service, got, want)
		}
	}
}
