package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/wsproto"
)

// sink starts a server that replies to no message, and calls onClose for the client's Close frame.
func sink(t *testing.T, onClose func(net.Conn)) (uri string) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, in, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer c.Close()
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n",
			wsproto.AppendAccept(nil, []byte(r.Header.Get("Sec-WebSocket-Key"))))
		for header := make([]byte, 6); wsproto.Opcode(header[0]&0xf) != wsproto.OpClose; { // all frames are short
			if _, err := io.ReadFull(in, header); err != nil {
				return
			}
			_, _ = in.Discard(int(header[1] & 0x7f))
			write(c, wsproto.OpPong, nil)
		}
		onClose(c)
	}))
	t.Cleanup(s.Close)
	return strings.Replace(s.URL, "http", "ws", 1)
}

func answerWith(code wsproto.Code) func(net.Conn) {
	return func(c net.Conn) { _, _ = c.Write(wsproto.AppendClose(nil, code, nil)) }
}

func TestClientGivesABusyServerTimeInProportion(t *testing.T) {
	const timeout, interval = 30 * time.Second, 2 * time.Second
	for name, tt := range map[string]struct {
		lines, received int
		idle            time.Duration // since the lines
		onlyPings       bool
		want            time.Duration
	}{
		"a ticker":             {lines: 1, received: 10, want: interval + busyClose + time.Second},
		"many lines":           {lines: 100, received: 200, want: 100*interval + busyClose + 100*time.Second},
		"replies after pushes": {lines: 100, received: 200, idle: time.Hour, want: 100*interval + busyClose},
		"replies, then more":   {lines: 100, idle: time.Hour, want: 100*interval + busyClose},
		"pings":                {lines: 1, onlyPings: true, want: busyClose + time.Second + timeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				talk := newTalk(clientFlags{timeout: timeout}, newReporter(false, io.Discard, io.Discard))
				for range tt.lines {
					talk.send("x")
				}
				talk.received = tt.received
				time.Sleep(tt.idle)
				messages, progress := make(chan client.Message), make(progressDialer)
				go func() {
					for {
						select {
						case <-t.Context().Done():
							return
						case <-time.After(interval):
						}
						if pass(t.Context(), progress, struct{}{}); !tt.onlyPings {
							pass(t.Context(), messages, client.Message{})
						}
					}
				}()
				began := time.Now()
				err := (&closer{messages: messages, progress: progress}).awaitAnswer(t.Context(), talk)
				if waited := time.Since(began); !errors.Is(err, errStillSending) || waited < tt.want || waited > tt.want+interval {
					t.Errorf("%v after %v, want %v", err, waited, tt.want)
				}
			})
		})
	}
}

func TestClientReportsUnconfirmedLines(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		onClose func(net.Conn)
		isLost  bool
	}{
		"late answer": {func(c net.Conn) {
			time.Sleep(2 * briefClose)
			_, _ = c.Write(wsproto.AppendClose(nil, closeNormal, nil))
		}, false},
		"no answer":         {func(net.Conn) {}, true},
		"going away":        {answerWith(wsproto.CodeGoingAway), false},
		"a code of its own": {answerWith(4000), false},
		"an internal error": {answerWith(wsproto.CodeInternalError), true},
		"a lost backend":    {answerWith(wsproto.CodeServiceRestart), true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var said bytes.Buffer
			err := runClient(t.Context(), sink(t, c.onClose), clientFlags{timeout: time.Minute}, strings.NewReader("a\nb\n"), io.Discard, &said)
			if (err != nil) != c.isLost || strings.Contains(said.String(), "may not have arrived") != c.isLost {
				t.Errorf("got %v:\n%s", err, &said)
			}
		})
	}
}
