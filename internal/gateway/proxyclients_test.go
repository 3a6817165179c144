package gateway

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A clientKind is what a client opens.
type clientKind int

const (
	nativeClient clientKind = iota
	emulatedClient
	eventSourceClient
	requestClient // whose response does not end
)

// A limitedWay is how clients reach a service. Their addresses are in X-Forwarded-For.
type limitedWay struct {
	name, scheme, service string
	kind                  clientKind
	tunnel, http2         bool
}

// A limitedRig sends the requests of clients to a gateway.
type limitedRig struct {
	limitedWay
	t  *testing.T
	at string
}

// send makes a request on a new connection, which stays open until the test ends.
func (r *limitedRig) send(address, user, method, url string, content []byte, lines ...string) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	r.t.Cleanup(cancel)
	q := testkit.Must(http.NewRequestWithContext(ctx, method, url, bytes.NewReader(content)))
	if user != "" {
		q.SetBasicAuth(user, "welcome")
	}
	q.Header.Set("X-Forwarded-For", address)
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		q.Header.Set(name, value)
	}
	transport := &http.Transport{TLSClientConfig: trusting(loopback()), ForceAttemptHTTP2: r.http2}
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		c, err := net.DialTimeout("tcp", r.at, patience)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = c.Close() })
		return c, nil
	}
	return transport.RoundTrip(q)
}

// A limitedResponse is a response whose body is closed when the test ends.
type limitedResponse struct{ *http.Response }

func (r *limitedRig) mustSend(address, user, method, url string, content []byte, lines ...string) limitedResponse {
	r.t.Helper()
	res, err := r.send(address, user, method, url, content, lines...)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = res.Body.Close() })
	if (res.ProtoMajor == 2) != r.http2 {
		r.t.Fatalf("served over %s", res.Proto)
	}
	return limitedResponse{res}
}
