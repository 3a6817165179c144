//go:build linux

package backend

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A FeedClient hears numbers, comes back when its connection ends, and counts what is wrong. Half of them read an event
// stream, as browsers do; the others a WebSocket, as clients do that ask for places.
type FeedClient struct {
	R      *FeedRig
	Number int
	Events bool

	conn *harness.WSConn
	in   *bufio.Reader
	word string        // of a WebSocket's marks
	wait time.Duration // before it comes back

	Place string // the last one that it was told
	since int    // messages behind that
	hash  uint32 // of those

	Latest atomic.Int64 // number
	told   bool         // that messages are missing before the next one
	Tally  FeedTally
}

// A FeedTally is what clients have counted.
type FeedTally struct {
	Heard, Returns int
	Lost, Doubled  int // without a word
	Gaps           int // that they were told of
	Strange        int // messages that are no numbers
}

func (a *FeedTally) add(b FeedTally) {
	a.Heard += b.Heard
	a.Returns += b.Returns
	a.Lost += b.Lost
	a.Doubled += b.Doubled
	a.Gaps += b.Gaps
	a.Strange += b.Strange
}

func (a FeedTally) String() string {
	return fmt.Sprintf("%d messages, %d returns: %d lost, %d doubled, %d told of a gap", a.Heard, a.Returns, a.Lost, a.Doubled, a.Gaps)
}

// follow hears the feed until a number.
func (c *FeedClient) follow(until *atomic.Int64) error {
	defer c.Leave()
	for began := time.Now(); c.Latest.Load() < until.Load(); {
		if c.conn == nil {
			if err := c.Come(c.R.front(), c.R.Authority()); err != nil {
				if time.Since(began) > harness.Patience {
					return err
				}
				time.Sleep(10 * time.Millisecond)
				continue
			}
		}
		if err := c.Hear(); err != nil {
			c.Leave()
			c.Tally.Returns++
			time.Sleep(c.wait)
			began = time.Now()
		}
	}
	return nil
}

func (c *FeedClient) Leave() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// state is what a client says of its place when it comes.
func (c *FeedClient) state() string {
	if c.since > 0 && !c.Events {
		return fmt.Sprintf("%s.%d.%08x", c.Place, c.since, c.hash)
	}
	return c.Place
}

// Come connects to the feed at host, which addr serves.
func (c *FeedClient) Come(addr, host string) error {
	dial := harness.From(c.R.Network, c.Number)
	if !c.Events {
		conn, answer, err := harness.Knock(dial, addr, "ws://"+host+"/feed", "Kz-Position: "+c.state())
		if err != nil {
			return err
		}
		if answer.Status != http.StatusSwitchingProtocols {
			conn.Close()
			return &harness.Refusal{URI: addr, Status: answer.Status}
		}
		conn.In = bufio.NewReaderSize(unhurried{conn.In, c.R.Rest}, 4096)
		c.conn, c.word = conn, ""
		return conn.SetDeadline(time.Time{})
	}
	conn, err := dial(addr)
	if err != nil {
		return err
	}
	last := ""
	if c.Place != "" {
		last = "Last-Event-ID: " + c.Place + "\r\n"
	}
	fmt.Fprintf(conn, "GET /news HTTP/1.1\r\nHost: %s\r\nAccept: text/event-stream\r\n%s\r\n", host, last)
	_ = conn.SetReadDeadline(time.Now().Add(harness.DialTime))
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = &harness.Refusal{URI: addr, Status: answer.StatusCode}
	}
	if err != nil {
		conn.Close()
		return err
	}
	c.conn, c.in = &harness.WSConn{Conn: conn}, bufio.NewReaderSize(unhurried{answer.Body, c.R.Rest}, 4096)
	return conn.SetDeadline(time.Time{})
}

// An unhurried reader has more to read each time.
type unhurried struct {
	io.Reader
	rest time.Duration
}

func (r unhurried) Read(p []byte) (int, error) {
	time.Sleep(r.rest)
	return r.Reader.Read(p)
}

// Hear takes the next message or event.
func (c *FeedClient) Hear() error {
	_ = c.conn.SetReadDeadline(harness.Deadline())
	if c.Events {
		return c.hearEvent()
	}
	p, err := c.conn.Next()
	if err != nil {
		return err
	}
	const sign = "\uf0ff"
	if c.word == "" {
		if len(p) < len(sign)+17 || string(p[:len(sign)+1]) != sign+"P" {
			return fmt.Errorf("the first message is no mark: %q", p)
		}
		c.word = string(p[len(sign)+1 : len(sign)+17])
	}
	if rest, ok := bytes.CutPrefix(p, []byte(sign+"P"+c.word)); ok {
		c.Place, c.since, c.hash = string(rest), 0, 0
		return nil
	}
	if bytes.HasPrefix(p, []byte(sign+"G"+c.word)) {
		c.misses()
		return nil
	}
	c.counts(p)
	c.takes(string(p))
	return nil
}

// counts has a message go into the client's state.
func (c *FeedClient) counts(p []byte) {
	if c.since++; c.since == 1 {
		c.hash = 2166136261
	}
	n := len(p)
	for _, b := range [][]byte{{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}, p} {
		for _, x := range b {
			c.hash = (c.hash ^ uint32(x)) * 16777619
		}
	}
}

// hearEvent reads an event as EventSource does.
func (c *FeedClient) hearEvent() error {
	place, kind, data := c.Place, "", ""
	for {
		line, err := c.in.ReadString('\n')
		if err != nil {
			return err
		}
		field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":")
		switch field {
		case "":
			if line != "\n" {
				continue // a comment
			}
			if c.Place = place; kind == "gap" {
				c.misses()
			} else if data != "" {
				c.takes(data)
			}
			return nil
		case "id":
			place = value
		case "event":
			kind = value
		case "data":
			data += value + "\n"
		case "retry":
			ms, err := strconv.Atoi(value)
			if err != nil {
				return errors.New("retry: " + value)
			}
			c.wait = time.Duration(ms) * time.Millisecond
		}
	}
}

func (c *FeedClient) misses() {
	c.told = true
	c.Tally.Gaps++
}

// takes counts a message, which is a number.
func (c *FeedClient) takes(message string) {
	n, err := strconv.ParseInt(strings.TrimSpace(message), 10, 64)
	if err != nil {
		c.Tally.Strange++
		return
	}
	c.Tally.Heard++
	switch last := c.Latest.Load(); {
	case last == 0, n == last+1, c.told:
	case n > last:
		c.Tally.Lost += int(n - last - 1)
	default:
		c.Tally.Doubled++
	}
	c.told = false
	c.Latest.Store(n)
}
