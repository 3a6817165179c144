// Command load drives one server with package load and prints the result as
// JSON. It ends with status 1 when the server answered wrongly.
//
//	load -mode echo -url ws://127.0.0.1:21080/echo -conns 1000 -pid 4711
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

func main() {
	var o load.Options
	flag.Func("mode", "echo, datagram, idle, redirect, handshake, join, open-close, overload, broadcast, hold, stay, page, browse or events", func(s string) error { o.Mode = load.Mode(s); return nil })
	flag.StringVar(&o.URL, "url", "ws://127.0.0.1:21080/echo", "what to connect to; an address, no name")
	flag.StringVar(&o.Doors, "doors", "", "`ADDR:PORT`, with commas: connections arrive there in turn, and the URL may have a name")
	flag.StringVar(&o.Page, "page", "", "page: `file` with what the server must answer")
	flag.StringVar(&o.Host, "host", "", "Host header, when it is not the URL's")
	flag.StringVar(&o.Cert, "cert", "", "`file` with the certificate a wss server must show")
	flag.BoolVar(&o.Resume, "resume", false, "resume TLS sessions")
	flag.IntVar(&o.Conns, "conns", 100, "connections, or concurrent slots for redirect and handshake")
	flag.IntVar(&o.Depth, "depth", 1, "messages in flight per connection")
	flag.IntVar(&o.Size, "size", 125, "payload `bytes`")
	flag.BoolVar(&o.Text, "text", false, "send text messages")
	flag.IntVar(&o.Letter, "letter", 1, "`bytes` of each letter: 1 ASCII, 2 Cyrillic, 3 Chinese, 4 emoji")
	flag.BoolVar(&o.Deflate, "deflate", false, "echo, broadcast: records in JSON, for clients that compress")
	flag.BoolVar(&o.Stream, "stream", false, "message boundaries may change on the way (a tcp leg)")
	flag.BoolVar(&o.Split, "split", false, "echo: end each write inside a frame")
	flag.IntVar(&o.Count, "count", 0, "echo, page: end after so many responses, not after -duration")
	flag.IntVar(&o.Total, "total", 0, "echo, redirect, handshake, open-close, broadcast, browse: make exactly so many operations, without a warm-up")
	flag.IntVar(&o.Backend, "backend", 0, "with -total: process of the backend, which takes turns with the server -pid")
	flag.DurationVar(&o.Spread, "spread", 0, "with -total: the least time that the operations take")
	flag.BoolVar(&o.Calm, "calm", false, "with -total: let the server rest after each event")
	flag.BoolVar(&o.Gzip, "gzip", false, "page: ask for gzip, and accept nothing else")
	flag.IntVar(&o.Rate, "rate", 0, "messages or new connections a second in all (open loop); 0 goes on when an answer came")
	flag.IntVar(&o.Extra, "extra", 0, "echo, stay, join: further connections that stay idle")
	flag.IntVar(&o.Flood, "flood", 0, "echo with -rate over TLS: strangers that never finish a handshake, in a second interval")
	flag.StringVar(&o.Kind, "kind", "ws", "echo, idle, hold, stay: ws, wse, or but for echo sse; page: h2 for HTTP/2")
	flag.BoolVar(&o.Touch, "touch", false, "idle: one echo on each connection first")
	flag.IntVar(&o.Churn, "churn", 0, "idle: connections opened and closed while the others are held")
	flag.StringVar(&o.Publish, "publish", "ws", "broadcast: ws, or `ADDR:PORT` to await the server's back end connection on")
	flag.IntVar(&o.Burst, "burst", 1, "broadcast: messages per write")
	flag.BoolVar(&o.Brief, "brief", false, "idle: no reading when all are closed")
	flag.StringVar(&o.Location, "location", "", "redirect, page: what Location must start with")
	flag.BoolVar(&o.Cookie, "cookie", false, "redirect: the response must set a cookie")
	flag.BoolVar(&o.Queued, "queued", false, "redirect or join with -rounds: stop the process -pid while -conns clients connect")
	flag.DurationVar(&o.Warmup, "warmup", time.Second, "time before the measured interval")
	flag.DurationVar(&o.Duration, "duration", 5*time.Second, "measured interval")
	flag.DurationVar(&o.Settle, "settle", 2*time.Second, "idle: wait before each memory reading")
	flag.IntVar(&o.PID, "pid", 0, "server process, measured with its descendants")
	flag.IntVar(&o.Also, "also", 0, "a second process that counts with it, such as the other end of a tunnel")
	flag.BoolVar(&o.Hybrid, "hybrid", false, "offer the key exchange X25519MLKEM768 before X25519")
	flag.DurationVar(&o.Patience, "patience", time.Second, "overload: how long a client waits")
	flag.Func("browser", "send a browser's headers; `JSON` of load.Browser, such as {}", func(s string) error { return json.Unmarshal([]byte(s), &o.Browser) })
	rounds := flag.Bool("rounds", false, "keep the connections after the warm-up, and measure a round for each line of input, which may give a new -burst; prints each result")
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "load: unknown argument %q\n", flag.Arg(0))
		os.Exit(2)
	}

	o.Ready = func() { fmt.Fprintln(os.Stderr, "ready") }
	out := json.NewEncoder(os.Stdout)
	out.SetIndent("", "  ")
	if *rounds {
		in := bufio.NewScanner(os.Stdin)
		o.Next = func(r *load.Result) bool { return out.Encode(r) == nil && in.Scan() }
		o.NextBurst = func() int {
			if n, err := strconv.Atoi(in.Text()); err == nil {
				o.Burst = n
			}
			return max(o.Burst, 1)
		}
	}
	r, err := load.Run(o)
	if *rounds && err == nil {
		return
	}
	if out.Encode(r) != nil || err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(1)
	}
}
