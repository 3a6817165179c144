package gateway

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// forwardAuthEcho is an echo at /forward whose clients the server at that URL admits.
func forwardAuthEcho(at, server string) string {
	return echoAt("forward", "ws://"+at+"/forward", "<kz:forward.auth>"+server+"</kz:forward.auth>")
}

func TestPooledConnectionsFollowAVirtualIPFromBlueToGreen(t *testing.T) {
	t.Parallel()
	type statusKey struct{}
	const blue, green = 401, 200
	var selected atomic.Int32 // what new connections get
	service := freeport.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(r.Context().Value(statusKey{}).(int))
	}))
	service.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, statusKey{}, int(selected.Load()))
	}
	service.Start()
	t.Cleanup(service.Close)
	at := localAddr(t)
	start(t, "<kz:gateway><kz:loops>1</kz:loops><kz:backend.max.age>20 ms</kz:backend.max.age></kz:gateway>"+
		"<security>"+realmOfServer("staff", "Basic", "kz:http", "<url>"+service.URL+"</url>")+"</security>"+guarded(at, "staff")+
		forwardAuthEcho(at, service.URL)+httpProxyAt("site", "http://"+at+"/site/", service.URL+"/", ""))
	users := 0
	for _, path := range []string{"/site/", "/forward", "/staff"} {
		status := func() int {
			users++
			return get(t, at, path, at, with(upgradeHeaders, "Authorization: Basic "+token(fmt.Sprint("user", users)))...).StatusCode
		}
		selected.Store(blue)
		if got := status(); got != blue {
			t.Fatalf("%s: got %d, want %d", path, got, blue)
		}
		selected.Store(green)
		eventually(t, path+" reaches green", func() bool { return status() <= green })
	}
}

func TestHandshakeOutlastsAServerThatStopsBehindAVirtualIP(t *testing.T) {
	t.Parallel()
	at, echo, dead := localAddr(t), localAddr(t), localAddr(t)
	var stops atomic.Bool
	healthy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: echo}) }}
	service := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if stops.Swap(false) {
			panic(http.ErrAbortHandler)
		}
		healthy.ServeHTTP(w, r)
	}))
	t.Cleanup(service.Close)
	proxies := func(name, backend string) string {
		return httpProxyAt(name+"-http", "http://"+at+"/"+name+"-http/", "http://"+backend+"/", "") + serviceXML(name+"-ws", "proxy", "ws://"+at+"/"+name+"-ws",
			"<connect>ws://"+backend+"/</connect><connect-options><kz:connect.request>client</kz:connect.request></connect-options>")
	}
	start(t, "<kz:gateway><kz:backend.redials>20</kz:backend.redials></kz:gateway>"+
		echoAt("echo", "ws://"+echo+"/", "")+proxies("rolling", hostOfURL(service.URL))+proxies("dead", dead))
	for path, want := range map[string]int{"/rolling-http/": 101, "/rolling-ws": 101, "/dead-http/": 502, "/dead-ws": 502} {
		stops.Store(true)
		if got := get(t, at, path, at, upgradeHeaders...).StatusCode; got != want {
			t.Errorf("%s: got %d, want %d", path, got, want)
		}
	}
}
