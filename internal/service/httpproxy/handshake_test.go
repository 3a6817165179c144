package httpproxy

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// An addressedClient is a connection of which only the client's address is known, and whether a trusted proxy has named that.
type addressedClient struct {
	session.Transport
	addr      string
	isProxied bool
}

func (c addressedClient) RemoteAddr() netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(c.addr), 1)
}

func (c addressedClient) Peer() (p transport.Peer) {
	if c.isProxied {
		p.Source = transport.Header
	}
	return p
}

func TestDescribeClient(t *testing.T) {
	const (
		claims   = "X-Forwarded-For: 203.0.113.9|X-Forwarded-Proto: https|X-Forwarded-Host: other.test|Forwarded: for=203.0.113.9|X_Forwarded_For: 203.0.113.9"
		own      = "|X-Forwarded-Proto: http|X-Forwarded-Host: app.test"
		ofAProxy = "X-Forwarded-Proto: https|X-Forwarded-Host: other.test|Forwarded: for=203.0.113.9|"
	)
	for name, tt := range map[string]struct {
		client     addressedClient
		sent, want string
	}{
		"honest client":  {addressedClient{addr: "192.0.2.7"}, "Accept: */*", "Accept: */*|X-Forwarded-For: 192.0.2.7" + own},
		"private client": {addressedClient{addr: "10.0.0.7"}, "Accept: */*", "Accept: */*|X-Forwarded-For: 10.0.0.7" + own},
		"forging client": {addressedClient{addr: "192.0.2.7"}, claims, "X-Forwarded-For: 203.0.113.9, 192.0.2.7" + own},
		"several lines":  {addressedClient{addr: "192.0.2.7"}, "x-forwarded-for: a|X-FORWARDED-FOR: b", "X-Forwarded-For: a, b, 192.0.2.7" + own},
		"unlisted proxy": {addressedClient{addr: "10.0.0.7"}, claims, ofAProxy + "X-Forwarded-For: 203.0.113.9, 10.0.0.7"},
		"trusted proxy":  {addressedClient{addr: "203.0.113.9", isProxied: true}, claims, ofAProxy + "X-Forwarded-For: 203.0.113.9"},
	} {
		r := &session.Request{Client: tt.client, Host: []byte("app.test")}
		for line := range strings.SplitSeq(tt.sent, "|") {
			name, value, _ := strings.Cut(line, ": ")
			r.Fields = append(r.Fields, http1.Field{Name: []byte(name), Value: []byte(value)})
		}
		var lines []string
		for _, f := range describeClient(slices.Clone(r.Fields), r) {
			lines = append(lines, string(f.Name)+": "+string(f.Value))
		}
		if got := strings.Join(lines, "|"); got != tt.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, tt.want)
		}
	}
}
