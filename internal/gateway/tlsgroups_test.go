package gateway

import (
	"crypto/tls"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
)

func groupsOption(names string) string { return "<kz:ssl.groups>" + names + "</kz:ssl.groups>" }

// agreedGroup returns the group of a handshake with a client that offers those given, or 0 if it fails.
func agreedGroup(addr string, offered ...tls.CurveID) tls.CurveID {
	config := trusting(loopback())
	config.CurvePreferences = offered
	c, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", addr, config)
	if err != nil {
		return 0
	}
	defer c.Close()
	return c.ConnectionState().CurveID
}

func TestGroupsOfAcceptsFollowReloads(t *testing.T) {
	t.Parallel()
	web, raw, security := localAddr(t), localAddr(t), "<security>"+store(t, "keystore", loopback())+"</security>"
	config := func(options string) string {
		return security + echoAt("web", "wss://"+web+"/", options) + echoAt("raw", "ssl://"+raw, options)
	}
	g := startReloading(t, config(""))
	for _, c := range []struct {
		groups        string
		want, refused tls.CurveID
	}{
		{"X25519:prime256v1", tls.X25519, tls.X25519MLKEM768},
		{"secp521r1", tls.CurveP521, tls.X25519},
		{"auto", tls.X25519MLKEM768, tls.CurveP521},
	} {
		g.reload(config(groupsOption(c.groups)))
		for _, addr := range []string{web, raw} {
			if got := agreedGroup(addr, tls.X25519MLKEM768, tls.X25519, tls.CurveP521); got != c.want {
				t.Errorf("%s: agreed on %v, want %v", c.groups, got, c.want)
			}
			if got := agreedGroup(addr, c.refused); got != 0 {
				t.Errorf("%s: agreed on %v, want a failed handshake", c.groups, got)
			}
		}
	}
}

func TestGODEBUGRemovesDefaultGroupsOfAccepts(t *testing.T) {
	for _, c := range []struct {
		godebug, options string
		offered, want    tls.CurveID
	}{
		{"tlsmlkem=0", "", tls.X25519MLKEM768, tls.X25519},
		{"tlsmlkem=0", "", tls.SecP256r1MLKEM768, tls.X25519},
		{"tlssecpmlkem=0", "", tls.SecP256r1MLKEM768, tls.X25519},
		{"tlssecpmlkem=0", "", tls.X25519MLKEM768, tls.X25519MLKEM768},
		{"tlsmlkem=0,tlsmlkem=1", "", tls.X25519MLKEM768, tls.X25519MLKEM768},
		{"tlsmlkem=0", groupsOption("X25519MLKEM768,X25519"), tls.X25519MLKEM768, tls.X25519MLKEM768},
	} {
		t.Setenv("GODEBUG", c.godebug)
		at := localAddr(t)
		start(t, "<security>"+store(t, "keystore", loopback())+"</security>"+echoAt("echo", "wss://"+at+"/", c.options))
		if got := agreedGroup(at, c.offered, tls.X25519); got != c.want {
			t.Errorf("%+v: agreed on %v", c, got)
		}
	}
}

// watchHellos listens for TLS, and returns the groups of each ClientHello. It completes no handshake.
func watchHellos(t *testing.T) (addr string, offers <-chan []tls.CurveID) {
	addr, seen := localAddr(t), make(chan []tls.CurveID, 1)
	endTLS(t, addr, "", &tls.Config{GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		select {
		case seen <- h.SupportedCurves:
		default:
		}
		return nil, net.ErrClosed
	}})
	return addr, seen
}

func TestEveryTLSClientOffersTheConfiguredGroups(t *testing.T) {
	t.Parallel()
	const probe = "<properties><kz:connect.probe>/health</kz:connect.probe></properties>"
	groups := groupsOption("P-256")
	proxy := func(kind, accept, connect, properties string) func(at, to string) string {
		return func(at, to string) string {
			return "<service><name>p</name><accept>" + accept + "://" + at + "</accept><connect>" + connect + "://" + to + "</connect><type>" + kind + "</type>" +
				properties + connectingBy(groups) + "</service>"
		}
	}
	inner := func(scheme, options string) func(at, to string) string {
		key := tempFileWith(t, "tunnel.key", conf.NewKeyFile())
		return func(_, to string) string {
			return echoAt("inner", scheme+"://localhost:1/", "<kz:reverse>wss://"+to+"/tunnel</kz:reverse><kz:reverse.key>"+key+"</kz:reverse.key>"+options)
		}
	}
	request := func(t *testing.T, at string) { get(t, at, "/", at) }
	webSocket := func(t *testing.T, at string) { dialAs(t, "127.0.0.1", "ws://"+at+"/") }
	for name, c := range map[string]struct {
		service func(at, to string) string
		client  func(t *testing.T, at string) // nil if the gateway connects by itself
	}{
		"HTTP":                  {proxy("http.proxy", "http", "https", ""), request},
		"HTTP/2":                {proxy("http.proxy", "http", "grpcs", ""), request},
		"WebSocket":             {proxy("proxy", "ws", "wss", ""), webSocket},
		"TCP":                   {proxy("proxy", "ws", "ssl", ""), webSocket},
		"health check":          {proxy("http.proxy", "http", "https", probe), nil},
		"tunnel":                {inner("ws", groups), nil},
		"tunnel with TLS in it": {inner("wss", groupsOption("X25519")+"<kz:socks.ssl.groups>P-256</kz:socks.ssl.groups>"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			at := localAddr(t)
			to, offers := watchHellos(t)
			start(t, "<security>"+store(t, "keystore", loopback())+"</security>"+c.service(at, to))
			if c.client != nil {
				c.client(t, at)
			}
			select {
			case got := <-offers:
				if !slices.Equal(got, []tls.CurveID{tls.CurveP256}) {
					t.Errorf("got an offer of %v, want only P-256", got)
				}
			case <-time.After(patience):
				t.Error("the gateway has not connected")
			}
		})
	}
}

func TestGroupsOfTunnelEndpoint(t *testing.T) {
	t.Parallel()
	endpoint := localAddr(t)
	tunnel := "<kz:reverse>wss://" + endpoint + "/tunnel</kz:reverse><kz:reverse.from>*</kz:reverse.from>"
	start(t, "<security>"+store(t, "keystore", loopback())+"</security>"+
		webSocketProxy("outer", "ws://"+localAddr(t)+"/", "ws://office/", connectingBy(tunnel+groupsOption("P-256"))))
	if got := agreedGroup(endpoint); got != tls.CurveP256 {
		t.Errorf("agreed on %v, want P-256", got)
	}
}
