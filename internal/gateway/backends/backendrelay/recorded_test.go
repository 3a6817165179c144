package backendrelay

import (
	"bytes"
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/recorded"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// sampleKey is derived by readers too, because a member finds a backend only under the key that it derives itself.
func sampleKey(uri string, proxyProtocol bool) key {
	c := &conf.Service{Name: "app"}
	c.ConnectOptions.TLS.Encryption, c.ConnectOptions.ProxyProtocol = true, proxyProtocol
	return keyOf(c, testkit.Must(conf.ParseURI(uri)))
}

// The offers of the latest release are understood.
func TestRecordedOffer(t *testing.T) {
	plain, secure := sampleKey("tcp://app:80", false), sampleKey("wss://app:443/chat", false)
	recorded.Test(t, recorded.Format{Name: "backend-relay-offer", Write: func() []byte {
		all, s := newServices(t, netip.AddrPort{}, upstream.Options{}, nil)
		backendAt := func(addrs ...netip.AddrPort) *upstream.Backend {
			return &upstream.Backend{Addrs: func() []netip.AddrPort { return addrs }}
		}
		s.Config.Connects = append(s.Config.Connects, s.Config.Connects[0])
		s.keys, s.Pool = []key{plain, secure}, upstream.New([]*upstream.Backend{
			backendAt(netip.MustParseAddrPort("192.0.2.1:80"), netip.MustParseAddrPort("192.0.2.2:80")),
			backendAt(netip.MustParseAddrPort("[2001:db8::1]:443")),
		}, upstream.Options{}, all.log)
		defer s.Pool.Stop()
		s.Pool.SetPeers(s)
		return all.Offer()
	}, Read: func(b []byte) (any, error) {
		o, err := decodeOffer(b)
		return map[string]any{"plain": o[plain], "secure": o[secure]}, err
	}})
}

// So is their handshake within TLS: a request, and the byte with which both sides confirm it.
func TestRecordedHandshake(t *testing.T) {
	k := sampleKey("tcp://app:80", true)
	recorded.Test(t, recorded.Format{Name: "backend-relay-request", Write: func() []byte {
		return (&request{k, netip.MustParseAddrPort("192.0.2.1:80"), []byte("the prefix")}).encode()
	}, Read: func(b []byte) (any, error) {
		var r request
		complete, err := r.decode(b)
		return map[string]any{"complete": complete, "key is known": r.key == k, "addr": r.addr, "prefix": r.prefix}, err
	}})
	ready := []byte{dialer.RelayReady}
	recorded.Test(t, recorded.Format{Name: "backend-relay-ready", Write: func() []byte { return ready }, Read: func(b []byte) (any, error) {
		return map[string]any{"ready": bytes.Equal(b, ready)}, nil
	}})
}
