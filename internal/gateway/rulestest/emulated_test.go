package rulestest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// startEmulated creates a session and reads its downstream (protocol.md §6). Over HTTP/1.1 the downstream has its own
// connection.
func startEmulated(c *client) func() error {
	create, site := c.firstRequest("POST", "/;e/cbm", ">|<"), *c.site
	another := func() (*connection, error) {
		if site.http2 {
			return c.conn, nil
		}
		return site.dial(c.id)
	}
	return func() error {
		res, err := c.conn.roundTrip(create)
		if err != nil {
			return err
		}
		if res.StatusCode != http.StatusCreated {
			return c.readResponse(res, &c.received)
		}
		body, _ := io.ReadAll(res.Body)
		upURL, downURL, _ := strings.Cut(strings.TrimSpace(string(body)), "\n")
		call := func(conn *connection, method, url, body string) (*http.Response, error) {
			return conn.roundTrip(site.request(c.id, method, url[strings.Index(url, "/;e/"):], body))
		}
		down, err := another()
		if err != nil {
			return err
		}
		downstream, err := call(down, "GET", downURL, "")
		if err != nil {
			return err
		}
		post := func(frames string) error {
			if !site.http2 {
				c.conn.SetDeadline(time.Now().Add(*patience))
			}
			res, err := call(c.conn, "POST", upURL, frames+"\x0101\xff")
			if err == nil {
				_, err = io.Copy(io.Discard, res.Body)
			}
			return err
		}
		c.record(func(o *observed) {
			o.response = res
			o.send = func(messages ...string) error { return post(emulatedFrames(messages)) }
			o.leave = func() { post("\x0102\xff") }
		})
		_, err = io.Copy(&c.received, downstream.Body)
		return err
	}
}

// emulatedFrames encodes messages of less than 128 bytes.
func emulatedFrames(messages []string) (frames string) {
	for _, text := range messages {
		frames += fmt.Sprintf("\x81%c%s", len(text), text)
	}
	return frames
}
