//go:build linux

package webapp

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsflate"

	library "github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
)

// GoRuntime runs workloads in this process, with package client and its default timers, or with net/http and a plain WebSocket.
func GoRuntime(t *testing.T) Runtime {
	roots := x509.NewCertPool()
	_, authority := certificate(t)
	roots.AppendCertsFromPEM(harness.ReadFile(t, authority))
	return func(ctx context.Context, job Job) (Outcome, error) {
		ctx, cancel := context.WithTimeout(ctx, time.Duration(job.TimeoutMillis)*time.Millisecond)
		defer cancel()
		r := &goRun{Job: job, roots: roots, fields: make(map[string]string)}
		r.jar, _ = cookiejar.New(nil)
		r.transport = &http.Transport{DialContext: r.dial, TLSClientConfig: r.tlsConfig(), ForceAttemptHTTP2: true}
		defer r.transport.CloseIdleConnections()
		start := time.Now()
		err := r.run(ctx)
		end := time.Now()
		if err == nil && r.Repeats {
			err = r.fetch(ctx, r.transport, "repeated ")
		}
		if err != nil {
			r.fields["error"] = err.Error()
		}
		return Outcome{Fields: r.fields, StartMillis: start.UnixMilli(), EndMillis: end.UnixMilli()}, nil
	}
}

type goRun struct {
	Job
	roots     *x509.CertPool
	jar       http.CookieJar
	transport *http.Transport
	fields    map[string]string
}

func (r *goRun) tlsConfig() *tls.Config { return &tls.Config{RootCAs: r.roots} }

func (r *goRun) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp4", r.Link)
}

func (r *goRun) run(ctx context.Context) error {
	if r.Rotates {
		if err := r.rotateCookies(ctx); err != nil {
			return err
		}
		go func() {
			for sleep(ctx, rotationInterval) {
				r.rotateCookies(ctx)
			}
		}()
	}
	if r.IsSocket {
		return r.converse(ctx)
	}
	if r.UsesLibrary {
		return r.fetch(ctx, &library.Transport{Base: jarTransport{r.jar, r.transport}}, "")
	}
	return r.fetch(ctx, r.transport, "")
}

// A jarTransport gives each request the cookies of the moment, as a browser does for the requests of our fetch.
type jarTransport struct {
	jar  http.CookieJar
	next http.RoundTripper
}

func (j jarTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("Cookie")
	for _, c := range j.jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	return j.next.RoundTrip(r)
}

func (r *goRun) do(ctx context.Context, via http.RoundTripper, method, target string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, r.Origin+target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	return (&http.Client{Transport: via, Jar: r.jar}).Do(request)
}

func (r *goRun) rotateCookies(ctx context.Context) error {
	origin, _ := url.Parse(r.Origin)
	r.jar.SetCookies(origin, []*http.Cookie{{Name: "rl_session", Value: rand.Text()}})
	response, err := r.do(ctx, r.transport, http.MethodPost, r.RenewPath, nil)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func (r *goRun) fetch(ctx context.Context, via http.RoundTripper, prefix string) error {
	method := http.MethodGet
	if r.UploadBytes > 0 {
		method = http.MethodPost
	}
	response, err := r.do(ctx, via, method, r.Target, r.upload())
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	r.fields[prefix+"status"], r.fields[prefix+"body"] = response.Status, digest(body)
	r.fields[prefix+"uncompressed"] = fmt.Sprint(response.Uncompressed)
	for name, values := range response.Header {
		r.fields[prefix+"header "+strings.ToLower(name)] = strings.Join(values, ", ")
	}
	return err
}

func (r *goRun) converse(ctx context.Context) error {
	open := r.openPlainSocket
	if r.UsesLibrary {
		open = r.openLibrarySocket
	}
	s, err := open(ctx, "ws"+strings.TrimPrefix(r.Origin, "http")+r.Target)
	if err != nil {
		return err
	}
	if r.UploadBytes > 0 {
		if err := s.send(r.upload()); err != nil {
			return err
		}
	}
	var body [][]byte
	for range r.Pieces {
		message, err := s.receive()
		if err != nil {
			return err
		}
		body = append(body, message)
	}
	r.fields["body"] = digest(body...)
	return nil
}

// A socket is a client's WebSocket, which closes when the context of its run ends.
type socket interface {
	send([]byte) error
	receive() ([]byte, error)
}

func (r *goRun) openPlainSocket(ctx context.Context, uri string) (socket, error) {
	dialer := ws.Dialer{NetDial: r.dial, TLSConfig: r.tlsConfig()}
	dialer.Extensions = append(dialer.Extensions, wsflate.DefaultParameters.Option())
	conn, early, _, err := dialer.Dial(ctx, uri)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if early != nil {
		return &plainSocket{conn: bufferedConn{conn, early}, isClient: true}, nil
	}
	return &plainSocket{conn: conn, isClient: true}, nil
}

func (r *goRun) openLibrarySocket(ctx context.Context, uri string) (socket, error) {
	conn, err := library.Dial(ctx, uri, library.Options{
		Compress: true, Jar: r.jar, TLS: r.tlsConfig(), DialContext: r.dial,
		LookupNetIP: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddrPort(r.Link).Addr()}, nil
		},
	})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close(1000, "") })
	return librarySocket{ctx, conn}, nil
}

type librarySocket struct {
	ctx  context.Context
	conn *library.Conn
}

func (s librarySocket) send(message []byte) error {
	return s.conn.Write(s.ctx, library.Message{Data: message})
}

func (s librarySocket) receive() ([]byte, error) {
	message, err := s.conn.Read(s.ctx)
	return message.Data, err
}
