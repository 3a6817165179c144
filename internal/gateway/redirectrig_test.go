package gateway

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A redirectRig is a gateway whose backend redirects to what a request has in Redirect-To, and otherwise responds with 200.
// In services, headers and results, PUBLIC and BACKEND stand for their origins.
type redirectRig struct {
	*testing.T
	public, backend string
	transport       *http.Transport
}

// onEachProtocol runs test by HTTP/1.1, without and with TLS, and by HTTP/2. GRACE in services stands for kz:client.grace or nothing.
func onEachProtocol(t *testing.T, services string, test func(r *redirectRig)) {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.Header.Get("Redirect-To"); to != "" {
			w.Header().Set("Location", to)
			w.WriteHeader(http.StatusFound)
		}
	}))
	defer backend.Close()
	id := testkit.NewIdentity("127.0.0.1")
	for protocol, scheme := range map[string]string{"plain": "http", "TLS": "https", "HTTP2": "https"} {
		for variant, grace := range map[string]string{"": "", " with grace": "<kz:client.grace>30s</kz:client.grace>"} {
			t.Run(protocol+variant, func(t *testing.T) {
				transport := &http.Transport{TLSClientConfig: trusting(id), ForceAttemptHTTP2: protocol == "HTTP2"}
				defer transport.CloseIdleConnections()
				r := &redirectRig{t, scheme + "://" + freeport.At(t, "127.0.0.1"), backend.URL, transport}
				start(t, "<security>"+store(t, "keystore", id)+"</security>"+r.expand(strings.ReplaceAll(services, "GRACE", grace)))
				test(r)
			})
		}
	}
}

func (r *redirectRig) expand(text string) string {
	return strings.NewReplacer("PUBLIC", r.public, "BACKEND", r.backend).Replace(text)
}

// expect sends a request such as "GET /". want is the Location of the response, or its status if it has none.
func (r *redirectRig) expect(request, want string, lines ...string) {
	r.Helper()
	method, target, _ := strings.Cut(request, " ")
	req := testkit.Must(http.NewRequestWithContext(r.Context(), method, r.public+target, nil))
	for _, line := range lines {
		name, value, _ := strings.Cut(r.expand(line), ": ")
		req.Header.Add(name, value)
	}
	resp, err := r.transport.RoundTrip(req)
	if err != nil {
		r.Fatal(err)
	}
	_ = resp.Body.Close()
	if got := cmp.Or(resp.Header.Get("Location"), resp.Status); got != r.expand(want) || (resp.ProtoMajor == 2) != r.transport.ForceAttemptHTTP2 {
		r.Errorf("%s %q by %s: got %s, want %s", request, lines, resp.Proto, got, want)
	}
}

// redirectingProxy returns an http.proxy from one path to another, which tells its backend the public host.
func redirectingProxy(accept, connect, properties string) string {
	if !strings.Contains(properties, "kz:prefix.header") {
		properties += "<kz:prefix.header>none</kz:prefix.header>"
	}
	return httpProxy("at"+accept, "PUBLIC"+accept, "BACKEND"+connect, "<properties><use-forwarded>inject</use-forwarded>GRACE"+properties+"</properties>")
}
