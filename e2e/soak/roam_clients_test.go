//go:build linux

package soak

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// A roamKind is a way to use a service.
type roamKind struct {
	service, scheme string
	run             func(r *roamer, ctx context.Context) error
	http2           bool
}

// roamKinds returns every kind of client, WebSockets and event streams in about equal parts.
func roamKinds() (kinds []roamKind) {
	for _, service := range []string{"proxy", "proxy-handover", "upgrade", "upgrade-handover"} {
		kinds = append(kinds, roamKind{service, "ws", (*roamer).talk, false}, roamKind{service, "wss", (*roamer).talk, false})
	}
	for _, run := range []func(*roamer, context.Context) error{(*roamer).readByEventID, (*roamer).readByTransport} {
		kinds = append(kinds, roamKind{"events", "http", run, false}, roamKind{"events", "https", run, false}, roamKind{"events", "https", run, true})
	}
	return kinds
}

// A roamer is a client that verifies every message.
type roamer struct {
	roamKind
	cluster  *roamCluster
	network  *roamNetwork
	name     string
	received atomic.Int64

	hasLostOwner bool // so each of its requests starts over; guarded by cluster.mu
}

// silence is how long a client waits on a silent connection. If the machine is merely slow, it returns needlessly.
func (r *roamer) silence() time.Duration { return time.Second + 2*r.cluster.pace }

func (r *roamer) url() string { return r.cluster.url(r.scheme, r.service) + "?client=" + r.name }

func (r *roamer) verify(got string) error {
	if n := int(r.received.Load()); got != roamMessage(r.name, n) {
		return fmt.Errorf(integrity.Marker+"got %.60q in place of message %d", got, n)
	}
	r.received.Add(1)
	r.network.begin()
	return nil
}

func (r *roamer) socketOptions() client.Options {
	return client.Options{
		TLS: r.cluster.tlsConfig(), Compress: true, DialContext: r.network.dial,
		LookupNetIP: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(r.cluster.Members[0].IP)}, nil
		},
	}
}

// dial opens a WebSocket.
func (r *roamer) dial(ctx context.Context, change func(*client.Options)) (*client.Conn, error) {
	o := r.socketOptions()
	o.AnswerTimeout, o.HandshakeTimeout, o.CloseTimeout = 10*time.Second, 10*time.Second, roamGrace
	if change != nil {
		change(&o)
	}
	return retryHandshake(func() (*client.Conn, error) { return client.Dial(ctx, r.url(), o) })
}

// retryHandshake repeats the beginning of a session, because a client on a busy machine can miss the gateway's 5 s for a TLS
// handshake. The backends report a request that has arrived twice.
func retryHandshake[T any](begin func() (T, error)) (result T, err error) {
	for range 3 {
		if result, err = begin(); err == nil {
			break
		}
	}
	return result, err
}

// talk sends numbered messages, and expects their echoes.
func (r *roamer) talk(ctx context.Context) error {
	conn, err := r.dial(ctx, func(o *client.Options) { o.Ping, o.Pong = r.silence()/2, r.silence()/2 })
	if err != nil {
		return err
	}
	defer conn.Close(wsproto.CodeNormal, "")
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	sent := make(chan int64, 1)
	go func() {
		defer stopReading()
		sent <- r.sendNumbered(reading, conn)
	}()
	for total := int64(-1); r.received.Load() != total; {
		m, err := conn.Read(reading)
		if errors.Is(err, context.Canceled) && total < 0 {
			total, reading = <-sent, ctx
			continue
		}
		if err == nil {
			err = r.verify(string(m.Data))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sendNumbered returns the number of messages that it has sent when the drill or the connection ends.
func (r *roamer) sendNumbered(ctx context.Context, conn *client.Conn) (n int64) {
	tick := time.NewTicker(r.cluster.pace)
	defer tick.Stop()
	for ; conn.Write(ctx, client.Text(roamMessage(r.name, int(n)))) == nil; n++ {
		select {
		case <-tick.C:
		case <-r.cluster.ending:
			return n + 1
		}
	}
	return n
}

func (r *roamer) httpTransport() *http.Transport {
	return &http.Transport{DialContext: r.network.dial, TLSClientConfig: r.cluster.tlsConfig(), ForceAttemptHTTP2: r.http2}
}

func (r *roamer) post(ctx context.Context, via http.RoundTripper, lastID string) (*http.Response, error) {
	send := func() (*http.Response, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.url(), strings.NewReader("prompt"))
		if err != nil {
			return nil, err
		}
		req.Header.Set("Accept", "text/event-stream")
		if lastID != "" {
			req.Header.Set("Last-Event-ID", lastID)
		}
		return via.RoundTrip(req)
	}
	if lastID == "" {
		return retryHandshake(send)
	}
	return send()
}

// checkResponse makes sure that the drill covers what it claims to. A return may get HTTP/1.1 from a member that is upgrading.
func (r *roamer) checkResponse(res *http.Response) error {
	if res.StatusCode != http.StatusOK || r.received.Load() == 0 && r.http2 != (res.ProtoMajor == 2) {
		return fmt.Errorf("%s %s", res.Proto, res.Status)
	}
	return nil
}

// errCut marks the end of a body before the last event.
var errCut = errors.New("the stream is cut")

// readEvents verifies events up to the last one, and calls took with the ID of each.
func (r *roamer) readEvents(body io.Reader, took func(id string)) error {
	var data, id string
	for lines := bufio.NewReader(body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return fmt.Errorf("%w: %w", errCut, err)
		}
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); {
		case name == "data":
			data += value
		case name == "id":
			id = value
		case data == fmt.Sprint(lastEvent, " ", r.received.Load()):
			return nil
		default:
			if err := r.verify(data); err != nil {
				return err
			}
			took(id)
			data = ""
		}
	}
}

// readByTransport is an SDK that never reconnects, with client.Transport.
func (r *roamer) readByTransport(ctx context.Context) error {
	base := r.httpTransport()
	defer base.CloseIdleConnections()
	res, err := r.post(ctx, &client.Transport{Base: base, Silence: r.silence()}, "")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if err := r.checkResponse(res); err != nil {
		return err
	}
	return r.readEvents(res.Body, func(string) {})
}

// readByEventID repeats its request with Last-Event-ID, as fetch-event-source does.
func (r *roamer) readByEventID(ctx context.Context) error {
	var lastID string
	retry := time.NewTicker(r.cluster.pace)
	defer retry.Stop()
	for timeout := r.silence(); ; {
		before, began := lastID, time.Now()
		err := r.readOnce(ctx, &lastID, timeout)
		if !errors.Is(err, errCut) || lastID == "" || ctx.Err() != nil {
			return err
		}
		if lastID != before {
			timeout = r.silence()
		} else if time.Since(began) >= timeout { // unlike a reset, that may be a slow machine
			timeout = min(2*timeout, 8*r.silence())
			r.cluster.mu.Lock()
			if r.hasLostOwner {
				r.cluster.requests[r.name]--
			}
			r.cluster.mu.Unlock()
		}
		<-retry.C
	}
}

// readOnce reads one response on a connection of its own.
func (r *roamer) readOnce(ctx context.Context, lastID *string, timeout time.Duration) error {
	base := r.httpTransport()
	base.DisableKeepAlives = true
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if *lastID == "" {
		timeout = roamGrace
	}
	silence := time.AfterFunc(timeout, cancel)
	defer silence.Stop()
	res, err := r.post(ctx, base, *lastID)
	if err != nil {
		return fmt.Errorf("%w: %w", errCut, err)
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusServiceUnavailable {
		return fmt.Errorf("%w: %s", errCut, res.Status)
	}
	if err := r.checkResponse(res); err != nil {
		return err
	}
	return r.readEvents(res.Body, func(id string) {
		*lastID = id
		silence.Reset(r.silence())
	})
}
