package backends

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/textproto"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// dropTime is how long a probe that sends nothing waits for the server to drop the connection, as a port forwarder
// does whose target is gone.
const dropTime = 300 * time.Millisecond

// Probe returns the health check for a backend of c. It connects as for a client, and then expects
//
//   - of a gRPC backend, a response to grpc.health.v1; see checkGRPC;
//   - with kz:connect.probe, a response for that path with an accepted status;
//   - with only kz:connect.probe.interval, the same as of a TCP backend, since no path is known to respond in time;
//   - of another backend that speaks HTTP, any response for its own path, since the kernel accepts connections for a
//     process that hangs;
//   - of a TCP backend, that the connection stays open for a moment.
//
// With kz:connect.probe.port, it expects that of another port; see checkOwnPort.
func (d *Dialer) Probe(c *conf.Service, u conf.URI, path *dialer.Path) upstream.ProbeFunc {
	p := prober{Dialer: d, service: c, uri: u, path: path}
	if c.ConnectOptions.ProxyProtocol {
		p.preamble = ownHead()
	}
	if p.hasOwnPort() {
		return p.checkOwnPort
	}
	return p.check
}

// A prober checks one port of a backend.
type prober struct {
	*Dialer
	service  *conf.Service
	uri      conf.URI
	path     *dialer.Path
	preamble []byte
}

// run connects to addr, and calls check with the connection.
func (p prober) run(ctx context.Context, addr netip.AddrPort, check func(net.Conn) error) error {
	conn, err := p.dialProbe(ctx, session.DialInfo{Addr: addr, Path: p.path, Preamble: p.preamble, IsProbe: true})
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	err = check(conn)
	switch {
	case err != nil && ctx.Err() != nil:
		return upstream.ErrNoResponse
	case errors.Is(err, io.EOF):
		return io.ErrUnexpectedEOF
	}
	return err
}

// staysOpen is the active check that only connects.
func (p prober) staysOpen(ctx context.Context, addr netip.AddrPort) error {
	if err := p.run(ctx, addr, expectOpen); !errors.Is(err, upstream.ErrNoResponse) {
		return err
	}
	return nil // The connection stayed open for a timeout that is shorter than dropTime.
}

func (p prober) check(ctx context.Context, addr netip.AddrPort) error {
	c, u, o := p.service, p.uri, p.service.Upstream()
	switch {
	case u.IsGRPC():
		return p.run(ctx, addr, func(conn net.Conn) error { return checkGRPC(ctx, conn, c, u, p.path.TLS != nil) })
	case o.Probe != "":
		return p.run(ctx, addr, func(conn net.Conn) error { return expectSuccess(conn, c, u) })
	case c.Carrier(u).URI.Scheme == "udp":
		return p.run(ctx, addr, func(net.Conn) error { return nil })
	case o.HasActiveCheck():
		return p.staysOpen(ctx, addr)
	case u.Raw():
		return p.run(ctx, addr, expectOpen)
	case upstream.IsVerification(ctx):
		return p.run(ctx, addr, p.expectWorking)
	}
	dropped := false
	err := p.run(ctx, addr, func(conn net.Conn) error {
		err := expectResponse(conn, probeRequest(c, u, targetOf(u)))
		dropped = err != nil && ctx.Err() == nil
		return err
	})
	if dropped && (u.Scheme == "ws" || u.Scheme == "wss") { // Some WebSocket servers drop any request that is not a handshake.
		return p.run(ctx, addr, expectOpen)
	}
	if dropped && c.HTTPProxy != nil && c.HTTPProxy.Handover != mode.NoHandover {
		if silentErr := p.run(ctx, addr, expectOpen); silentErr == nil {
			return upstream.DroppedProbe{Err: err}
		}
	}
	return err
}

// expectWorking requests the backend's own path, and fails unless it gets an HTTP response with a status below 500. A
// healthy application may well respond with 401, 404 or 426.
func (p prober) expectWorking(conn net.Conn) error {
	status, err := fetchStatus(conn, probeRequest(p.service, p.uri, targetOf(p.uri)))
	if _, isBad := errors.AsType[upstream.BadResponse](err); err != nil && !isBad {
		return upstream.DroppedProbe{Err: errDropped}
	}
	return cmp.Or(err, serverError(status))
}

var errDropped = errors.New("it accepted the connection, but closed it without a complete response")

// serverError returns an error if status is 500 or above.
func serverError(status int) error {
	if status < http.StatusInternalServerError {
		return nil
	}
	return upstream.BadResponse(strings.TrimSpace(fmt.Sprintf("it responded with %d %s", status, http.StatusText(status))))
}

// ProbeTimeout returns the time for a health check of a backend of c. An active check has its own option. Any other
// must not mark a backend down for a TLS handshake that a client would have waited for.
func ProbeTimeout(c *conf.Service) time.Duration {
	o := c.Upstream()
	usesTLS := slices.ContainsFunc(c.Connects, func(u conf.URI) bool { return c.Carrier(u).TLS })
	if o.HasActiveCheck() || !usesTLS {
		return o.Check.Timeout
	}
	return max(o.Check.Timeout, c.BackendTLSTimeout())
}

// queuePoll is how often a probe tries a Unix socket whose listen queue is full.
const queuePoll = 20 * time.Millisecond

// dialProbe repeats the connect to a Unix socket whose listen queue is full, as the kernel does for TCP, and with the
// same error if ctx ends first.
func (d *Dialer) dialProbe(ctx context.Context, to session.DialInfo) (net.Conn, error) {
	for wasFull := false; ; wasFull = true {
		conn, err := d.DialContext(ctx, to)
		switch {
		case err != nil && wasFull && ctx.Err() != nil:
			return nil, &net.OpError{Op: "dial", Net: "unix", Err: os.ErrDeadlineExceeded}
		case !errors.Is(err, unixsock.ErrQueueFull):
			return conn, err
		}
		tasks.Pause(ctx, queuePoll)
	}
}

// targetOf returns the path and the query of u.
func targetOf(u conf.URI) string {
	if u.Query == "" {
		return cmp.Or(u.Path, "/")
	}
	return cmp.Or(u.Path, "/") + "?" + u.Query
}

// probeRequest returns a GET with the host and the scheme that the backend u sees in the requests of clients.
// Frameworks refuse a host that they do not know, and redirect what seems to have come without TLS.
func probeRequest(c *conf.Service, u conf.URI, target string) string {
	headers := []conf.Header{{Name: "Host", Value: conf.ProbeHost(c, u)}, {Name: "User-Agent", Value: http1.Agent}, {Name: "Accept", Value: "*/*"}}
	if c.ConnectOptions.ClientRequest || c.HTTPProxy != nil && c.HTTPProxy.InjectsForwarded() {
		publicHost, secure := conf.PublicOrigin(c)
		headers = append(headers, conf.Header{Name: "X-Forwarded-Proto", Value: session.Proto(secure)})
		if publicHost != "" {
			headers = append(headers, conf.Header{Name: "X-Forwarded-Host", Value: publicHost})
		}
	}
	var request strings.Builder
	request.WriteString("GET " + target + " HTTP/1.1\r\n")
	for _, h := range withProbeHeaders(c, headers) {
		request.WriteString(h.Name + ": " + h.Value + "\r\n")
	}
	return request.String() + "Connection: close\r\n\r\n"
}

// withProbeHeaders returns the headers of a health check: those of kz:connect.probe.header, and the defaults that they
// do not replace.
func withProbeHeaders(c *conf.Service, defaults []conf.Header) []conf.Header {
	own := c.Upstream().Check.Headers
	return append(slices.DeleteFunc(defaults, func(d conf.Header) bool {
		return slices.ContainsFunc(own, func(h conf.Header) bool { return strings.EqualFold(h.Name, d.Name) })
	}), own...)
}

// expectOpen fails if the server closes the connection at once.
func expectOpen(conn net.Conn) error {
	_ = conn.SetReadDeadline(time.Now().Add(dropTime))
	_, err := conn.Read(make([]byte, 1))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// expectResponse sends a request and waits for the first byte of the response.
func expectResponse(conn net.Conn, request string) error {
	_, err := io.WriteString(conn, request)
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err
}

// expectSuccess sends the health check of c to the backend u, and fails unless the check accepts the final response.
// Servers answer an unknown host with a 4xx status, so that error names the host, unless kz:connect.probe.header sets
// it: values of that option are never logged.
func expectSuccess(conn net.Conn, c *conf.Service, u conf.URI) error {
	o := c.Upstream()
	status, err := fetchStatus(conn, probeRequest(c, u, o.Probe))
	if err != nil || o.Check.Accepts(status) {
		return err
	}
	request := o.Probe
	if status/100 == 4 && !o.Check.SetsHost() {
		request += " for host " + conf.ProbeHost(c, u)
	}
	return upstream.BadResponse(fmt.Sprintf("it responded to %s with %d %s", request, status, http.StatusText(status)))
}

// Status returns the status of a GET for u, a backend of c that expects no PROXY header.
func (d *Dialer) Status(ctx context.Context, c *conf.Service, u conf.URI, to session.DialInfo) (int, error) {
	conn, err := d.dialProbe(ctx, to)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	return fetchStatus(conn, probeRequest(c, u, targetOf(u)))
}

// fetchStatus sends a request and returns the status of the final response.
func fetchStatus(conn net.Conn, request string) (int, error) {
	if _, err := io.WriteString(conn, request); err != nil {
		return 0, err
	}
	lines, status := textproto.NewReader(bufio.NewReader(conn)), 0
	for status < 200 {
		line, err := lines.ReadLine()
		if err != nil {
			return 0, err
		}
		if _, err = fmt.Sscanf(line, "HTTP/1.%d %d", new(int), &status); err != nil {
			return 0, upstream.BadResponse(fmt.Sprintf("it responded with %.64q", line))
		}
		if _, err = lines.ReadMIMEHeader(); err != nil {
			return 0, err
		}
	}
	return status, nil
}
