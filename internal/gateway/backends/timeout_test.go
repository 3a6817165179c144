package backends

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

func TestOnlyALongConnectTimeoutExtendsTLSAndProbes(t *testing.T) {
	const long, defaultProbe = "<kz:connect.timeout>20 s</kz:connect.timeout>", 10 * time.Second
	for _, tt := range []struct {
		name, scheme, properties string
		wantTLS, wantProbe       time.Duration
	}{
		{"no option", "https", "", 0, defaultProbe},
		{"zero", "https", "<kz:connect.timeout>0</kz:connect.timeout>", 0, defaultProbe},
		{"short", "https", "<kz:connect.timeout>1 s</kz:connect.timeout>", 0, defaultProbe},
		{"the default, written", "https", "<kz:connect.timeout>10 s</kz:connect.timeout>", 10 * time.Second, defaultProbe},
		{"long", "https", long, 20 * time.Second, 20 * time.Second},
		{"gRPC", "grpcs", long, 20 * time.Second, 20 * time.Second},
		{"active check", "https", long + "<kz:connect.probe>/health</kz:connect.probe>", 20 * time.Second, defaultProbe},
		{"no TLS", "http", long, 0, defaultProbe},
	} {
		c, found := conf.Parse("a.xml", []byte(`<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" `+
			`xmlns:kz="urn:kzfast:config:1"><service><name>app</name><accept>http://localhost:8000/</accept><connect>`+
			tt.scheme+`://backend.test:9000/</connect><type>http.proxy</type><properties>`+tt.properties+
			`</properties></service></gateway-config>`), conf.Options{})
		if found.Failed() {
			t.Fatalf("%s: %s", tt.name, found)
		}
		s := c.Services[0]
		var path dialer.Path
		if s.Carrier(s.Connects[0]).TLS {
			path.UseTLS(new(tls.Config), nil, s.BackendTLSTimeout())
		}
		if got := ProbeTimeout(s); path.TLSTimeout != tt.wantTLS || got != tt.wantProbe {
			t.Errorf("%s: got %v for TLS and %v for probes, want %v and %v", tt.name, path.TLSTimeout, got, tt.wantTLS, tt.wantProbe)
		}
	}
}
