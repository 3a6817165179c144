package vendorclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"
)

// EventSourceOptions of one event stream. The zero value is a browser's
// EventSource.
type EventSourceOptions struct {
	// Vendor honours location and reconnect, which browsers ignore.
	Vendor bool
	Trace  func(step string)
	// DialContext connects; nil is a plain dialer.
	DialContext func(ctx context.Context, network, addr string) (net.Conn, error)
}

// An EventSource reads an event stream and reconnects when it breaks
// (protocol.md §7). It is strict: whatever WHATWG says must fail an
// EventSource for good ends it. It belongs to one goroutine.
type EventSource struct {
	o      EventSourceOptions
	hc     *http.Client
	url    string
	body   io.ReadCloser
	cancel context.CancelFunc
	p      streamParser
	buf    []byte
	rest   []byte
	opened int
}

// NewEventSource prepares a stream; Next connects.
func NewEventSource(uri string, o EventSourceOptions) *EventSource {
	if o.Trace == nil {
		o.Trace = func(string) {}
	}
	return &EventSource{
		o: o, url: uri, buf: make([]byte, 16<<10),
		hc: &http.Client{Transport: &http.Transport{DisableCompression: true, DialContext: o.DialContext}},
	}
}

// errEventSource is behind errors after which a browser does not reconnect.
var errEventSource = errors.New("event stream failed for good")

// Open connects, unless the stream is open. Events that are sent after it has
// returned are received.
func (s *EventSource) Open(ctx context.Context) error {
	if s.body != nil {
		return nil
	}
	s.o.Trace("open " + s.url)
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	r, err := http.NewRequestWithContext(life, http.MethodGet, s.url, nil)
	if err != nil {
		cancel()
		return fmt.Errorf("%w: %w", errEventSource, err)
	}
	r.Header.Set("Accept", "text/event-stream")
	r.Header.Set("Cache-Control", "no-store")
	if id := s.p.lastEventID; len(id) > 0 {
		r.Header.Set("Last-Event-ID", string(id))
	}
	resp, err := s.hc.Do(r)
	if err == nil && (resp.StatusCode != http.StatusOK || resp.Header.Get("Content-Type") != "text/event-stream") {
		resp.Body.Close()
		err = fmt.Errorf("%w: %s, Content-Type %q", errEventSource, resp.Status, resp.Header.Get("Content-Type"))
	}
	if err != nil {
		cancel()
		return err
	}
	s.body, s.cancel, s.rest = resp.Body, cancel, nil
	s.p = streamParser{lastEventID: s.p.lastEventID, retryMillis: s.p.retryMillis}
	s.opened++
	return nil
}

// Next returns the data of the next event; it connects and reconnects as it must.
func (s *EventSource) Next(ctx context.Context) (string, error) {
	for {
		err := s.Open(ctx)
		if err == nil {
			var data string
			var ok bool
			if data, ok, err = s.read(ctx); ok {
				return data, nil
			}
		}
		if errors.Is(err, errEventSource) || ctx.Err() != nil {
			return "", errors.Join(err, ctx.Err())
		}
		if err != errReconnect {
			s.o.Trace(fmt.Sprintf("lost: %v", err))
			if err := s.pause(ctx); err != nil {
				return "", err
			}
		}
	}
}

var errReconnect = errors.New("reconnect")

// read returns the data of the next event that has any. ok is false when the
// stream is over.
func (s *EventSource) read(ctx context.Context) (data string, ok bool, err error) {
	stop := context.AfterFunc(ctx, s.cancel)
	defer stop()
	var m streamEvent
	for {
		for len(s.rest) > 0 {
			n, got, err := s.p.next(s.rest, &m)
			s.rest = s.rest[n:]
			if err != nil {
				s.drop()
				return "", false, fmt.Errorf("%w: %w", errEventSource, err)
			}
			if !got {
				continue
			}
			if err := s.vendor(&m); err != nil {
				return "", false, err
			}
			if len(m.data) > 0 || !m.reconnect && len(m.location) == 0 {
				return string(m.data), true, nil
			}
		}
		n, err := s.body.Read(s.buf)
		if n == 0 && err != nil {
			s.drop()
			return "", false, err
		}
		s.rest = s.buf[:n]
	}
}

// vendor takes the fields that only the vendor's client knows.
func (s *EventSource) vendor(m *streamEvent) error {
	if !s.o.Vendor {
		return nil
	}
	if len(m.location) > 0 {
		u, err := url.Parse(s.url)
		if err == nil {
			u, err = u.Parse(string(m.location))
		}
		if err != nil {
			return fmt.Errorf("%w: %w", errEventSource, err)
		}
		s.url = u.String()
		s.o.Trace("location " + s.url)
	}
	if m.reconnect {
		s.drop()
		return errReconnect
	}
	return nil
}

func (s *EventSource) pause(ctx context.Context) error {
	d := 3 * time.Second // until the server names another pause
	if ms := s.p.retryMillis; ms > 0 {
		d = time.Duration(ms) * time.Millisecond
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *EventSource) drop() {
	if s.body != nil {
		s.cancel()
		s.body.Close()
		s.body, s.rest = nil, nil
	}
}

// Close ends the stream.
func (s *EventSource) Close() {
	s.drop()
	s.hc.CloseIdleConnections()
}
