// Goclient is a webapp.LibraryProgram for package client. Tests build it with the package of each release that they compare,
// so it uses only what all of them have, and stays in one file.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/client"
)

// patience replaces the timeouts of the library, which a busy machine would exceed.
const patience = 5 * time.Minute

type program struct {
	test    net.Conn
	ip      netip.Addr // of all hosts
	header  atomic.Pointer[http.Header]
	socket  *client.Client
	closers []func() // of the WebSockets and requests, the newest last
}

func main() {
	test, err := net.Dial("tcp4", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	p := &program{test: test, ip: netip.MustParseAddr(os.Args[2])}
	for commands := json.NewDecoder(test); commands.More(); {
		var command []string
		if err := commands.Decode(&command); err != nil {
			log.Fatal(err)
		}
		if err := p.execute(command[0], command[1:]); err != nil {
			log.Fatalf("%q: %v", command, err)
		}
		p.report("ok")
	}
}

func (p *program) report(words ...any) { fmt.Fprintln(p.test, words...) }

func (p *program) execute(verb string, args []string) error {
	switch verb {
	case "header":
		header := make(http.Header)
		for i := 0; i < len(args); i += 2 {
			header.Set(args[i], args[i+1])
		}
		p.header.Store(&header)
	case "socket":
		return p.openSocket(args[0])
	case "send":
		return p.socket.Send(context.Background(), client.Text(args[0]))
	case "burst":
		n, err := strconv.Atoi(args[1])
		accepted := 0
		for i := range n {
			if p.socket.Send(context.Background(), client.Text(args[0]+strconv.Itoa(i))) == nil {
				accepted++
			}
		}
		p.report("accepted", accepted)
		return err
	case "fetch":
		ctx, cancel := context.WithCancel(context.Background())
		p.closers = append(p.closers, cancel)
		go func() { p.report("ended", describe(p.fetch(ctx, args[0]))) }()
	case "close":
		newest := len(p.closers) - 1
		p.closers[newest]()
		p.closers = p.closers[:newest]
	default:
		return errors.New("unknown command")
	}
	return nil
}

func (p *program) addHeader(to http.Header) {
	for name, values := range *p.header.Load() {
		to[name] = values
	}
}

func (p *program) openSocket(url string) error {
	socket, err := client.New(url, client.Options{
		Prepare:     func(_ context.Context, a *client.Attempt) error { p.addHeader(a.Header); return nil },
		LookupNetIP: func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{p.ip}, nil },
		Retry:       client.Retry{Base: time.Millisecond, Loss: time.Millisecond},
		Ping:        patience, HandshakeTimeout: patience, AnswerTimeout: patience, CloseTimeout: patience,
	}, client.Handlers{
		Message: func(m client.Message) { p.report("message", string(m.Data)) },
		State: func(s client.State) {
			switch {
			case s.Phase == client.Open:
				p.report("open")
			case s.Phase == client.Closed && s.Final:
				p.report("ended", int(s.Code))
			case s.Phase == client.Closed:
				p.report("closed", int(s.Code))
			}
		},
	})
	if err != nil {
		return err
	}
	p.socket, p.closers = socket, append(p.closers, func() { socket.Close(4000, "bye") })
	go socket.Run(context.Background())
	return nil
}

func (p *program) fetch(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return err
	}
	base := headerAdder{p, ackProtector{&http.Transport{DialContext: p.dial, ForceAttemptHTTP2: true}}}
	response, err := (&client.Transport{Base: base, Silence: patience}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	p.report("open", response.StatusCode, response.Header.Get("Content-Type"))
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		if lines.Text() != "" {
			p.report("message", lines.Text())
		}
	}
	return lines.Err()
}

func (p *program) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(p.ip.String(), port))
}

// A headerAdder gives each request the headers of the moment, as a cookie jar or a source of tokens does.
type headerAdder struct {
	p    *program
	next http.RoundTripper
}

func (a headerAdder) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	a.p.addHeader(r.Header)
	return a.next.RoundTrip(r)
}

// An ackProtector lets an acknowledgement finish after its stream has ended. To cancel it, net/http may close a connection
// that already carries the stream's cancellation, which would then have to be sent again.
//
// It also logs the requests that fail, because the library does not report them.
type ackProtector struct{ next http.RoundTripper }

func (a ackProtector) RoundTrip(r *http.Request) (*http.Response, error) {
	_, command, _ := strings.Cut(r.Header.Get("Kz-Session"), " ")
	if strings.HasPrefix(command, "ack ") {
		r = r.WithContext(context.WithoutCancel(r.Context()))
	}
	response, err := a.next.RoundTrip(r)
	if err != nil {
		log.Printf("%s %q: %v", r.URL.Path, command, err)
	} else if response.StatusCode >= http.StatusBadRequest {
		log.Printf("%s %q: %s", r.URL.Path, command, response.Status)
	}
	return response, err
}

// describe names the end of a response by what a program can test for.
func describe(err error) string {
	switch {
	case err == nil:
		return "complete"
	case errors.Is(err, context.Canceled):
		return "aborted"
	case errors.Is(err, client.ErrSessionLost):
		return "session lost"
	}
	return "broken"
}
