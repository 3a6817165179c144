//go:build linux

package webapp

import (
	"bufio"
	"compress/gzip"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// A trip is a stream or WebSocket that is cut, and whose client then returns. Headers are names and values in turn.
type trip struct {
	name          string
	before, after []string // headers of the first request, and those that replace them in the return
	method        string   // of a stream; by default GET
	forgetsID     bool     // a stream's client returns without Last-Event-ID
}

// credentialTrips change cookies and tokens in the ways that applications do.
var credentialTrips = []trip{
	{name: "unchanged", before: []string{"Cookie", "session=abc; theme=dark", "Authorization", "Bearer one"}},
	{name: "new-session", before: []string{"Cookie", "session=abc"}, after: []string{"Cookie", "session=xyz"}},
	{name: "new-token", before: []string{"Authorization", "Bearer one"}, after: []string{"Authorization", "Bearer two"}},
	{name: "new-theme", before: []string{"Cookie", "session=abc; theme=dark"}, after: []string{"Cookie", "session=abc; theme=light"}},
	{name: "new-cart", before: []string{"Cookie", "cart=1"}, after: []string{"Cookie", "cart=2"}},
	{name: "new-analytics", before: []string{"Cookie", "sid=abc; rl_session=1; _ga=1"}, after: []string{"Cookie", "sid=abc; rl_session=2; _ga=2"}},
	{name: "new-key", before: []string{"X-Api-Key", "one"}, after: []string{"X-Api-Key", "two"}},
	{name: "logged-in", after: []string{"Cookie", "session=abc"}},
	{name: "logged-out", before: []string{"Cookie", "session=abc; theme=dark"}, after: []string{"Cookie", "theme=dark"}},
}

// Returns cuts event streams. Their clients return as EventSource does, with the same credentials or with others.
func Returns(*testing.T) Application {
	return streamTrips(slices.Concat(credentialTrips, []trip{
		{name: "any-type", method: "POST", before: []string{"Accept", "*/*"}},
		{name: "without-id", forgetsID: true},
	}))
}

// MCPReturns cuts the calls and the session streams of MCP clients of each revision.
func MCPReturns(*testing.T) Application {
	var trips []trip
	for _, revision := range []string{"2025-06-18", "2025-11-25", "2026-07-28"} {
		for _, tr := range []trip{{name: "call", method: "POST"}, {name: "session"}, {name: "session-without-id", forgetsID: true}} {
			tr.name += "-" + revision
			tr.before = []string{"Mcp-Protocol-Version", revision, "Mcp-Session-Id", tr.name}
			trips = append(trips, tr)
		}
	}
	return streamTrips(trips)
}

func streamTrips(trips []trip) Application {
	app := Application{want: make(map[string]string), run: func(t *testing.T, d *deployment) {
		for _, tr := range trips {
			d.streamTrip(t, tr)
		}
		d.recordFinalMetrics(t)
	}}
	for _, tr := range trips {
		app.want["client | "+tr.name+" first | body"] = "data: before"
	}
	return app
}

func (d *deployment) streamTrip(t *testing.T, tr trip) {
	header := slices.Concat([]string{"Accept", eventStream}, tr.before)
	lastID := newClient(t, d).readFeed(tr, "first", "before", header)
	d.rooms.named(tr.name).publish("during")
	if header = slices.Concat(header, tr.after); lastID != "" && !tr.forgetsID {
		header = append(header, "Last-Event-ID", lastID)
	}
	newClient(t, d).readFeed(tr, "return", "after", header)
}

// readFeed opens the stream of a trip, has the backend publish an event, and reads up to that. Then the connection is cut.
func (c *client) readFeed(tr trip, phase, event string, header []string) (lastID string) {
	step, room := tr.name+" "+phase, c.rooms.named(tr.name)
	response, err := c.transport.RoundTrip(c.request(tr.method, appHost, "/api/feeds/"+tr.name, "", header...))
	if err != nil {
		c.seen.add("client", step, "error", err)
		return ""
	}
	defer response.Body.Close()
	c.seen.add("client", step, "status", response.StatusCode)
	c.seen.addHeader("client", step, response.Header)
	room.publish(event)
	body, lastID, err := readEvents(response, event)
	c.seen.add("client", step, "body", body)
	if err != nil {
		c.seen.add("client", step, "ended", err)
		return lastID
	}
	awaitDeparture := c.expectDeparture(c.t, step, room.newestLeft())
	c.conns.cut()
	awaitDeparture()
	return lastID
}

// readEvents reads an event stream up to the end of the event with the given data.
func readEvents(response *http.Response, last string) (body, lastID string, err error) {
	var decoded io.Reader = response.Body
	if response.Header.Get("Content-Encoding") == "gzip" {
		if decoded, err = gzip.NewReader(decoded); err != nil {
			return "", "", err
		}
	}
	lines := bufio.NewReader(decoded)
	for {
		line, err := lines.ReadString('\n')
		if body += line; err != nil || line == "\n" && strings.Contains(body, "data: "+last+"\n") {
			return body, lastID, err
		}
		if id, ok := strings.CutPrefix(line, "id: "); ok {
			lastID = strings.TrimSpace(id)
		}
	}
}
