package proxy

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// ServeHTTP sends the request body to the backend, and returns the backend's output as the response body. An HTTP
// backend gets a new request with that body, but without the client's path and headers.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	client, _ := httpadapter.ClientOf(r.Context())
	s.serveDuplex(w, r, client.User, httpadapter.HalfClosed(r.Context()))
}

// HTTPHandler returns an adapter through which the event loops pass plain HTTP requests to [Service.ServeHTTP].
func (s *Service) HTTPHandler() loophttp.Handler {
	return httpadapter.New(s, httpadapter.Options{HalfClose: true, Forwards: true, Layout: http1.LayoutDateLast})
}

// serveDuplex implements ServeHTTP. halfClosed is closed when the client half-closes its connection after the request.
// user is the authenticated user, or "".
func (s *Service) serveDuplex(w http.ResponseWriter, r *http.Request, user string, halfClosed <-chan struct{}) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	body := newUpload(r.Body)
	r = r.WithContext(ctx)
	if slices.ContainsFunc(s.o.Targets, func(t Target) bool { return t.HTTP != nil }) {
		go body.cancelIfGone(ctx, cancel, halfClosed)
	}
	lease, c, err := s.acquireConn(r, user)
	httpadapter.BeginForwarding(ctx)
	if err != nil {
		httpadapter.LogBackend(ctx, upstream.Unserved(err))
		s.o.Failures.Count(http.StatusBadGateway, err)
		httpadapter.Fail(w, http.StatusBadGateway)
		return
	}
	s = serviceOf(&lease)
	defer lease.Release()
	defer c.Close()
	defer context.AfterFunc(r.Context(), func() { c.Close() })()
	s.setCookie(w, r, &lease)
	control := http.NewResponseController(w)
	_ = control.EnableFullDuplex() // Without full duplex, an early response closes the connection.
	if s.o.Targets[lease.Backend().Index].HTTP != nil {
		response := new(download)
		response.startWaiting()
		go response.cancelIfIdle(ctx, cancel, halfClosed)
		s.roundTrip(flushWriter{w, control}, r, body, response, c, lease.Endpoint())
		return
	}
	w.Header()["Content-Type"] = nil // The type is unknown, and must not be guessed.
	abortIf(r.Context(), (&tcpExchange{backend: c}).run(ctx, flushWriter{w, control}, body, halfClosed))
}

// setCookie adds the gateway's own sticky cookie to the response, if the client needs it.
func (s *Service) setCookie(w http.ResponseWriter, r *http.Request, lease *upstream.Lease) {
	if s.o.Upstream.Cookie == nil {
		return
	}
	client, _ := httpadapter.ClientOf(r.Context())
	request := &session.Request{Path: []byte(r.URL.EscapedPath()), Fields: fieldsOf(r.Header), Secure: client.Secure}
	if cookie := lease.IssueCookie(s.upstreams.CookieRequestOf(request)); cookie != nil {
		w.Header().Add("Set-Cookie", string(cookie))
		w.Header().Set("Cache-Control", "private")
	}
}

// abortIf aborts the HTTP response if err is not nil, so that the client does not take a truncated body for complete.
func abortIf(ctx context.Context, err error) {
	if err != nil {
		httpadapter.BackendFailed(ctx, err) // If the client has left, that has already been recorded as the cause.
		panic(http.ErrAbortHandler)
	}
}

// acquireConn selects a backend for the request r and connects to it. On success, the caller must release the lease.
func (s *Service) acquireConn(r *http.Request, user string) (upstream.Lease, net.Conn, error) {
	client, _ := netip.ParseAddrPort(r.RemoteAddr)
	ctx, deadline := r.Context(), runclock.Now().Add(s.o.Wait)
	lease := s.upstreams.NewLease(s.requestOf(client.Addr(), &session.Request{Fields: fieldsOf(r.Header), Query: []byte(r.URL.RawQuery), Principal: user}))
	c, err := lease.Connect(ctx, deadline, dialForRequest)
	return lease, c, err
}

// fieldsOf converts h to a list of fields, in which the pool looks up the key for choosing a backend.
func fieldsOf(h http.Header) (list []http1.Field) {
	for name, values := range h {
		for _, v := range values {
			list = append(list, http1.Field{Name: []byte(name), Value: []byte(v)})
		}
	}
	return list
}

// dialForRequest connects the leased endpoint for the HTTP request to which ctx belongs.
func dialForRequest(ctx context.Context, lease *upstream.Lease) (net.Conn, error) {
	s, began := serviceOf(lease), time.Now()
	t := &s.o.Targets[lease.Backend().Index]
	to := lease.DialInfo(t.Path)
	if s.o.RequestPreamble != nil {
		to.Preamble = s.o.RequestPreamble(ctx)
	}
	if client, _ := httpadapter.ClientOf(ctx); t.Reversed {
		to.Client = client.Addr
	}
	limited, cancel := runclock.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	c, err := t.Dial(limited, to)
	if !upstream.IsDropped(err) {
		httpadapter.LogBackend(ctx, lease.LogEntry(time.Since(began), err))
	}
	return c, err
}

// A leasedConn releases its lease when it is closed.
type leasedConn struct {
	net.Conn
	release func()
}

// Close frees the backend's connection slot, and closes the connection.
func (c leasedConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// reconnect opens another connection to an endpoint that has redirected a request to itself.
func (s *Service) reconnect(ctx context.Context, e *upstream.Endpoint) (net.Conn, error) {
	lease := s.upstreams.NewLease(upstream.Request{Framed: true})
	lease.Bind(e)
	c, err := lease.Connect(ctx, runclock.Now().Add(s.o.Wait), dialForRequest)
	if err != nil {
		return nil, err
	}
	return leasedConn{c, sync.OnceFunc(lease.Release)}, nil
}

// roundTrip sends the request to an HTTP backend on c, follows its redirects, and copies the response to w.
func (s *Service) roundTrip(w flushWriter, r *http.Request, body *upload, response *download, c net.Conn, e *upstream.Endpoint) {
	t := &s.o.Targets[e.Backend.Index]
	q := (&http.Request{Method: http.MethodGet, URL: t.HTTP, Header: http.Header{"User-Agent": {http1.Agent}}}).WithContext(r.Context())
	client, _ := httpadapter.ClientOf(r.Context())
	for _, f := range s.o.Request.SourceFields(headers.Source{Addr: client.Addr.Addr(), Prefix: headers.StrippedPrefix(client.Accept, t.HTTP.EscapedPath())}) {
		q.Header[string(f.Name)] = []string{string(f.Value)}
	}
	if r.ContentLength != 0 {
		q.Method, q.Body, q.ContentLength = http.MethodPost, body, r.ContentLength
	}
	a, err := s.client(c, e).Do(q)
	if err == nil && a.StatusCode == http.StatusSwitchingProtocols {
		a.Body.Close()
		err = errSwitched
	}
	if err != nil {
		if r.Context().Err() == nil && !body.failed.Load() { // Blame the backend only if the client has neither left nor sent a bad body.
			e.Refused(err)
		}
		s.o.Failures.Count(http.StatusBadGateway, err)
		httpadapter.Fail(w, http.StatusBadGateway)
		return
	}
	defer a.Body.Close()
	w.Header()["Content-Type"] = a.Header["Content-Type"]
	w.WriteHeader(a.StatusCode)
	response.body = a.Body
	_, err = io.Copy(w, response)
	abortIf(r.Context(), err)
}

var errSwitched = errors.New("the backend switched to a protocol that was not requested")

// client returns an HTTP client for e, whose first connection is c.
func (s *Service) client(c net.Conn, e *upstream.Endpoint) *http.Client {
	t := &s.o.Targets[e.Backend.Index]
	dial := func(secure bool) func(context.Context, string, string) (net.Conn, error) {
		return func(ctx context.Context, _, address string) (net.Conn, error) {
			if first := c; first != nil {
				c = nil
				return first, nil
			}
			if address == t.HTTP.Host {
				return s.reconnect(ctx, e)
			}
			return t.DialRedirect(ctx, address, secure)
		}
	}
	return &http.Client{
		Transport: &http.Transport{DialContext: dial(false), DialTLSContext: dial(true), DisableKeepAlives: true, DisableCompression: true},
		CheckRedirect: func(q *http.Request, via []*http.Request) error {
			if len(via) > t.Redirects {
				return http.ErrUseLastResponse
			}
			q.Header.Del("Referer") // The backend's address must not leak.
			return nil
		},
	}
}

// A flushWriter flushes the response after each write.
type flushWriter struct {
	http.ResponseWriter
	control *http.ResponseController
}

// Write writes p to the response, and flushes it to the client.
func (f flushWriter) Write(p []byte) (int, error) {
	n, err := f.ResponseWriter.Write(p)
	if err == nil {
		err = f.control.Flush()
	}
	return n, err
}
