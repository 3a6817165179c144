package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/command/cli"
	"github.com/kzfast/kzfast/wsproto"
)

// prices are what one connection hears of a feed whose messages write makes: those from number first on, late by so much.
func prices(first, late int, write func(i int, price string) string) (heard []message) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 1000 {
		price := fmt.Sprintf("1.%05d", r.IntN(1e5))
		if text := write(i, price); i >= first && text != "" {
			heard = append(heard, message{[]byte(text), time.UnixMilli(int64(10*i + late))})
		}
	}
	return heard
}

func plain(i int, price string) string {
	return fmt.Sprintf(`{"symbol":"S%d","price":%s}`, i%7, price)
}

func stamped(start int) func(int, string) string {
	return func(i int, price string) string {
		return fmt.Sprintf(`{"ts":%d,"symbol":"S%d","price":%s}`, start+11*i, i%7, price)
	}
}

// beats has a heartbeat behind each so many messages.
func beats(heard []message, every int, text string) (more []message) {
	for i, m := range heard {
		if more = append(more, m); i%every == 0 {
			more = append(more, message{[]byte(text), m.at})
		}
	}
	return more
}

func TestFeedIsJudged(t *testing.T) {
	equal := func(int, string) string { return "tick" }
	stream := []byte(strings.Repeat("x", 0))
	for _, m := range prices(0, 0, plain) {
		stream = append(append(stream, m.data...), '\n')
	}
	cut := func(size int) (heard []message) {
		for rest := stream; len(rest) > 0; rest = rest[min(size, len(rest)):] {
			heard = append(heard, message{data: rest[:min(size, len(rest))]})
		}
		return heard
	}
	for _, c := range []struct {
		name string
		a, b []message
		want []string
	}{
		{"the same", prices(0, 0, plain), prices(12, 300, plain), []string{"Both received the same messages in the same order: 988 messages.", "at most 300ms", "may stay 1s"}},
		{"far apart", prices(3, 2200, plain), prices(0, 0, plain), []string{"Both received the same messages in", "set kz:resume.skew to 5s"}},
		{"equal messages", prices(0, 0, equal), prices(0, 1, equal), []string{"Both received the same messages in the same order: 1000 messages.", "all messages are identical"}},
		{"a greeting", append([]message{{data: []byte("welcome 7")}}, prices(0, 0, plain)...), append([]message{{data: []byte("welcome 8")}}, prices(0, 0, plain)...),
			[]string{"Both received the same messages in the same order: 1000 messages."}},
		{"a timestamp", prices(0, 0, stamped(1e6)), prices(5, 0, stamped(1e6+3)),
			[]string{"except for parts that differ per connection", `{"ts":1000055,`, `{"ts":1000058,`, `<kz:resume.ignore>"ts":\d+</kz:resume.ignore>`, "995 messages match"}},
		{"a number of the connection", prices(0, 0, func(i int, p string) string { return "conn=71;price=" + p }), prices(0, 0, func(i int, p string) string { return "conn=72;price=" + p }),
			[]string{`<kz:resume.ignore>conn=\d+</kz:resume.ignore>`}},
		{"a time without a name", prices(0, 0, func(i int, p string) string { return fmt.Sprintf("12:%02d:%02d.17 <%s>", i/60, i%60, p) }),
			prices(0, 0, func(i int, p string) string { return fmt.Sprintf("12:%02d:%02d.34 <%s>", i/60, i%60, p) }),
			[]string{`<kz:resume.ignore>\d\d:\d\d:\d\d[.,]?\d*</kz:resume.ignore>`}},
		{"heartbeats", beats(prices(0, 0, plain), 50, "HEARTBEAT"), beats(prices(0, 0, plain), 70, "HEARTBEAT"), []string{`<kz:resume.ignore>^HEARTBEAT$</kz:resume.ignore>`}},
		{"other ends", cut(100), cut(130), []string{"the same bytes", "kz:message.end"}},
		{"a lost message", prices(0, 0, plain), prices(0, 0, func(i int, p string) string {
			if i == 600 {
				return ""
			}
			return plain(i, p)
		}), []string{"They received different messages. The first difference, after 600 equal messages", `A  {"symbol":"S5"`, `B  {"symbol":"S6"`}},
		{"other prices", prices(0, 0, plain), prices(0, 0, func(i int, p string) string { return plain(i, p[:4]) }), []string{"They received different messages. The first difference, after 0 equal"}},
		{"silence", prices(0, 0, plain), nil, []string{"Only one received messages: A 1000 messages, B 0."}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out bytes.Buffer
			same := printComparison(&out, c.a, c.b, nil)
			for _, want := range c.want {
				if !strings.Contains(out.String(), want) {
					t.Errorf("no %q in:\n%s", want, out.String())
				}
			}
			if want := strings.HasPrefix(c.want[0], "Both received the same messages in"); same != want {
				t.Errorf("the same: %v, want %v", same, want)
			}
		})
	}
}

// What is proposed is what --ignore takes.
func TestFeedWithIgnore(t *testing.T) {
	var out bytes.Buffer
	if !printComparison(&out, prices(0, 0, stamped(1)), prices(0, 0, stamped(2)), regexp.MustCompile(`"ts":\d+`)) {
		t.Error(out.String())
	}
}

// A teller is a back end that tells each of two connections the same, once both are there, and one thing besides if it differs.
type teller struct {
	differs bool
	both    sync.WaitGroup
}

func (s *teller) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer c.Close()
	head := wsproto.AppendAccept([]byte("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: "), []byte(r.Header.Get("Sec-WebSocket-Key")))
	_, _ = c.Write(append(head, "\r\n\r\n"...))
	s.both.Done()
	s.both.Wait()
	for i := range 20 {
		text := fmt.Sprint("price ", i*i)
		if s.differs && i == 10 {
			text = "for " + r.URL.Path
		}
		write(c, wsproto.OpText, []byte(text))
	}
	write(c, wsproto.OpClose, []byte{3, 0xe8})
	_, _ = c.Read(make([]byte, 100)) // the client's answer
}

func TestFeedCommand(t *testing.T) {
	for _, differs := range []bool{false, true} {
		s := &teller{differs: differs}
		s.both.Add(2)
		server := httptest.NewServer(s)
		uri := strings.Replace(server.URL, "http", "ws", 1)
		var out, errOut bytes.Buffer
		err := runFeed(t.Context(), [2]string{uri + "/a", uri + "/b"}, feedFlags{time: time.Minute}, &out, &errOut)
		var no *cli.Failure
		if errors.As(err, &no) != differs || !differs && err != nil {
			t.Errorf("differs %v: %v\n%s%s", differs, err, &errOut, &out)
		}
		want := "Both received the same messages in the same order: 20 messages."
		if differs {
			want = "after 10 equal messages:\n  A  for /a\n  B  for /b\n"
		}
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in:\n%s", want, &out)
		}
		server.Close()
	}
}

func TestFeedWithoutAnAnswer(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	uri := strings.Replace(server.URL, "http", "ws", 1)
	var out, errOut bytes.Buffer
	if err := runFeed(t.Context(), [2]string{uri, uri}, feedFlags{time: time.Second}, &out, &errOut); !errors.Is(err, errReported) || !strings.Contains(errOut.String(), "404") {
		t.Errorf("%v\n%s", err, &errOut)
	}
}
