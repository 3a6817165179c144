package run

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

// A ratio that only our own load generator shows would not survive a reader's check. So each row of requests runs a second
// time with nghttp2's h2load, as a contest of its own whose name ends in byH2load.

const (
	byH2load = "-h2load"

	// h2loadMode is no mode of our generator. Depth is the number of streams on a connection, and Burst the number of
	// messages in the response to a gRPC call.
	h2loadMode load.Mode = "h2load"

	h2loadConns, h2loadStreams = 8, 4
)

// withH2load follows each contest of requests with its repetition by h2load.
func withH2load(list []contest) (all []contest) {
	for _, c := range list {
		all = append(all, c)
		if isRequests := c.load.Mode == load.Browse || c.load.Mode == load.Page; !isRequests || c.lines[0].figure.stat != cpuTime.stat {
			continue
		}
		line := c.lines[0]
		line.title += ", by h2load"
		c.partOf = cmp.Or(c.partOf, c.name)
		c.name, c.load, c.second, c.lines = c.name+byH2load, asH2load(c.load), asH2load(c.second), []headlineLine{line}
		all = append(all, c)
	}
	return all
}

// asH2load keeps the connections of an HTTP/1.1 load, and gives one over HTTP/2 a few connections with several streams each.
func asH2load(o load.Options) load.Options {
	o.Mode = h2loadMode
	switch b := o.Browser; {
	case b == nil:
	case b.Compressed: // whose responses are large
	case strings.Contains(o.URL, "/route*") || b.Paths == siteImages:
		// All connections of h2load go through the list of URIs in step, and would share each route's and file's cache lines.
		o.Conns, o.Depth = 1, h2loadConns*h2loadStreams
	default:
		o.Conns, o.Depth = h2loadConns, h2loadStreams
	}
	return o
}

// h2loadArgs returns the command for count requests, and the length of each response body, or -1 if that is up to the server.
func (b *Bench) h2loadArgs(e *entrant, o load.Options, count int) (args []string, bodyBytes int64, err error) {
	args = []string{"h2load", "-n", strconv.Itoa(count), "-c", strconv.Itoa(o.Conns), "-m", strconv.Itoa(max(o.Depth, 1)),
		"--connection-inactivity-timeout", "20s"}
	header := func(name, value string) { args = append(args, "-H", name+": "+value) }
	post := func(body []byte) { args = append(args, "-d", b.write(e.name+".h2load.body", string(body))) }
	bodyBytes, paths := -1, 1
	if info, err := os.Stat(o.Page); err == nil && !o.Gzip && o.Location == "" && (o.Browser == nil || !o.Browser.Compressed) {
		bodyBytes = info.Size()
	}
	switch {
	case o.Kind == grpcKind:
		header("content-type", "application/grpc")
		header("te", "trailers")
		post(load.GRPCMessage(byte(o.Burst)))
		bodyBytes = int64(o.Burst * len(load.GRPCMessage(0)))
	case o.Browser == nil:
		if args = append(args, "--h1"); o.Gzip {
			header("accept-encoding", "gzip")
		}
	default:
		var tokens []byte
		if o.Browser.Tokens != "" {
			if tokens, err = os.ReadFile(o.Browser.Tokens); err != nil {
				return nil, 0, err
			}
		}
		token, _, _ := strings.Cut(string(tokens), "\n")
		for _, f := range o.Browser.Headers(0, strings.Split(o.URL, "/")[2], token) {
			if f.Name != "content-length" { // h2load adds it
				header(f.Name, f.Value)
			}
		}
		if paths = max(o.Browser.Paths, 1); o.Browser.Body > 0 {
			post(bytes.Repeat([]byte("x"), o.Browser.Body))
		}
	}
	var uris strings.Builder
	for range min(count/o.Conns+1, 4*paths) {
		uris.WriteString(strings.Replace(o.URL, "*", strconv.Itoa(rand.IntN(paths)), 1) + "\n")
	}
	return append(args, "-i", b.write(e.name+".h2load.uris", uris.String())), bodyBytes, nil
}

var h2loadSummary = regexp.MustCompile(`(?s)finished in ([0-9.]+[mu]?s).*? (\d+) succeeded.*?status codes: (\d+) 2xx, (\d+) 3xx.*?\((\d+)\) data`)

// checkH2load reads the summary of h2load. That does not verify bodies, so their total length has to do.
func checkH2load(out string, o load.Options, count int, bodyBytes int64) (elapsed time.Duration, err error) {
	m := h2loadSummary.FindStringSubmatch(out)
	if m == nil {
		return 0, fmt.Errorf("h2load printed no summary: %.200s", out)
	}
	succeeded, expected, data, all := m[2], m[3], m[5], strconv.Itoa(count)
	if o.Location != "" {
		expected = m[4]
	}
	switch {
	case succeeded != all || expected != all:
		return 0, fmt.Errorf("h2load: of %s requests, %s succeeded and %s had the expected status", all, succeeded, expected)
	case bodyBytes >= 0 && data != strconv.FormatInt(int64(count)*bodyBytes, 10):
		return 0, fmt.Errorf("h2load: %s bytes in %s responses of %d bytes", data, all, bodyBytes)
	}
	return time.ParseDuration(m[1])
}
