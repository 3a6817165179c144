package client

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A pausingGateway sends "a", and "b" after a pause. It refuses returns.
type pausingGateway struct {
	firstAck, laterAcks int // statuses; 0 for no response
	pause               time.Duration
	acks                atomic.Int64
}

func (g *pausingGateway) RoundTrip(req *http.Request) (*http.Response, error) {
	res := &http.Response{StatusCode: http.StatusGone, Body: http.NoBody}
	switch what := req.Header.Get(sessionHeader); {
	case what == "stream":
		body, w := io.Pipe()
		time.AfterFunc(time.Second, func() { _, _ = io.WriteString(w, "a") })
		time.AfterFunc(time.Second+g.pause, func() {
			_, _ = io.WriteString(w, "b")
			w.Close()
		})
		res.StatusCode, res.Body, res.Header = http.StatusOK, body, http.Header{sessionHeader: {"ID SECRET 30000"}, ackHeader: {"1"}}
	case strings.Contains(what, " ack "):
		if res.StatusCode = g.laterAcks; g.acks.Add(1) == 1 {
			res.StatusCode = g.firstAck
		}
	}
	if res.StatusCode == 0 {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	return res, nil
}

func TestFailedAcknowledgementsCostNoWorkingConnection(t *testing.T) {
	for name, c := range map[string]struct {
		first, later int
		pause        time.Duration
		want         string
		maxAcks      int64
	}{
		"a proxy begins to reject them": {204, 403, minAckWait, "ab", 1 + maxAckFailures},
		"some reach another replica":    {204, 410, minAckWait, "ab", 1 + maxAckFailures},
		"the first reaches another":     {410, 204, 10 * time.Second, "ab", 1},
		"none gets a connection":        {0, 0, 10 * time.Second, "ab", 4},
		"the first response is lost":    {0, 403, minAckWait, "ab", maxAckFailures},
		"all reach another replica":     {204, 410, 3 * minAckWait, "ab", 1 + maxAckFailures},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := &pausingGateway{firstAck: c.first, laterAcks: c.later, pause: c.pause}
				res, err := (&Transport{Base: g}).RoundTrip(httptest.NewRequest(http.MethodGet, "http://127.0.0.1/", nil))
				if err != nil {
					t.Fatal(err)
				}
				defer res.Body.Close()
				if got, err := io.ReadAll(res.Body); string(got) != c.want || (err == nil) != (c.want == "ab") || g.acks.Load() > c.maxAcks {
					t.Errorf("got %q and %v after %d acknowledgements, want %q", got, err, g.acks.Load(), c.want)
				}
			})
		})
	}
}

// A lateCanceler makes net/http cancel the first acknowledgement just after the next request has taken its connection.
type lateCanceler struct {
	next      http.RoundTripper
	endStream func() // called when the connection is idle, but the acknowledgement has not got its response yet

	ackContext context.Context
	cancelAck  context.CancelFunc
	ackDone    chan struct{}
}

func (c *lateCanceler) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, trace := req.Context(), new(httptrace.ClientTrace)
	switch req.Header.Get(sessionHeader) {
	case "SECRET ack 0":
		defer close(c.ackDone)
		ctx, trace.PutIdleConn = c.ackContext, func(error) {
			c.endStream()
			<-c.ackDone
		}
	case "SECRET cancel":
		trace.GotConn = func(httptrace.GotConnInfo) {
			c.cancelAck()
			<-c.ackDone
		}
	}
	return c.next.RoundTrip(req.WithContext(httptrace.WithClientTrace(ctx, trace)))
}

func TestCancellationArrivesAlthoughAnAcknowledgementClosesItsConnection(t *testing.T) {
	canceled := make(chan struct{}, 2)
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Header.Get(sessionHeader) {
		case "stream":
			w.Header().Set(sessionHeader, "ID SECRET 30000")
			w.Header().Set(ackHeader, "1000")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
			return
		case "SECRET cancel":
			canceled <- struct{}{}
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	defer gateway.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	base := &lateCanceler{next: gateway.Client().Transport, endStream: cancel, ackDone: make(chan struct{})}
	base.ackContext, base.cancelAck = context.WithCancel(t.Context())
	res, err := (&Transport{Base: base}).RoundTrip(httptest.NewRequestWithContext(ctx, http.MethodGet, gateway.URL, nil))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	select {
	case <-canceled:
	case <-time.After(10 * time.Second):
		t.Error("the gateway has received no cancellation")
	}
}
