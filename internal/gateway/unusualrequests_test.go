package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestRedirectsAcceptWhatAnHTTPProxyAccepts(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, "127.0.0.1")
	url, _ := recorder(t, nil)
	service := func(path, kind, rest string) string {
		return "<service><name>" + path + "</name><accept>http://" + at + path + "</accept><type>" + kind + "</type>" + rest + "</service>"
	}
	start(t, service("/.well-known/caldav", "http.redirect", "<properties><location>/dav/</location><status-code>301</status-code></properties>")+
		service("/old/", "http.redirect", "<properties><location>https://*/</location><kz:keep.path>true</kz:keep.path></properties>")+
		service("/public/", "balancer", "")+httpProxy("member", "http://"+at+"/dav/", url+"/", "<balance>http://"+at+"/public/</balance>")+
		newStage(t).directory("http://"+at+"/files/", "<kz:http2.cleartext>enabled</kz:http2.cleartext>", "")+echoAt("echo", "ws://"+at+"/echo", ""))
	var http1, http2 http.Protocols
	http1.SetHTTP1(true)
	http2.SetUnencryptedHTTP2(true)
	for _, protocols := range []*http.Protocols{&http1, &http2} {
		client := &http.Transport{Protocols: protocols}
		defer client.CloseIdleConnections()
		for _, tt := range []struct {
			request   string
			bodyBytes int
			want      string
		}{
			{"PROPFIND /.well-known/caldav", 0, "301 /dav/"},
			{"PROPFIND /.well-known/caldav", 200, "301 /dav/"},
			{"GET /.well-known/caldav/a%2Fb", 0, "301 /dav/"},
			{"REPORT /old/a%2Fb", 200, "308 https://127.0.0.1/a%2Fb"},
			{"PROPFIND /public/a", 200, "307 http://" + at + "/dav/a"},
			{"PUT /public/a", 10_000, "307 http://" + at + "/dav/a"},
			{"GET /public/a%2Fb", 0, "302 http://" + at + "/dav/a%2Fb"},
			{"PROPFIND /dav", 0, "308 ./dav/"},
			{"PROPFIND /public", 0, "308 ./public/"},
			{"PROPFIND /files/", 0, "501 "},
			{"PROPFIND /echo", 0, "501 "},
			{"PROPFIND /nowhere", 0, "501 "},
			{"GET /files/a%2Fb", 0, "400 "},
		} {
			method, path, _ := strings.Cut(tt.request, " ")
			res, err := client.RoundTrip(testkit.Must(http.NewRequest(method, "http://"+at+path, strings.NewReader(strings.Repeat("x", tt.bodyBytes)))))
			if err != nil {
				t.Fatalf("%s %s: %v", protocols, tt.request, err)
			}
			res.Body.Close()
			if got := fmt.Sprint(res.StatusCode, " ", res.Header.Get("Location")); got != tt.want {
				t.Errorf("%s %s with %d bytes: got %s, want %s", protocols, tt.request, tt.bodyBytes, got, tt.want)
			}
		}
	}
}
