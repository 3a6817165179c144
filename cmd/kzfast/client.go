package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/command/cli"
)

// clientFlags are what a person asks of 'kzfast client'.
type clientFlags struct {
	message string
	count   int
	rate    float64
	quiet   bool
	json    bool
	inBand  bool
	origin  string
	cacert  string
	header  []string
	offer   []string
	timeout time.Duration
}

// closeNormal is the close code of a purpose fulfilled (RFC 6455 §7.4.1).
const closeNormal = 1000

func newClient() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:   "client URI",
		Short: "Connect to a WebSocket URI, with automatic reconnects",
		Long: `Connect to a WebSocket URI, directly or through a balancer, and report which member
serves the connection. By default, send each line of standard input and print what arrives.
With --message or --count, send messages and expect their echoes; messages lost with a member
are sent again. Messages go to standard output, everything else to standard error.

HTTPS_PROXY, HTTP_PROXY and NO_PROXY select a proxy. To trust a private CA, use --cacert.

Exit status: 0 if every message was echoed, otherwise 255.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.complete(cmd.Flags().Changed("message")); err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			return runClient(ctx, args[0], f, cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	p := cmd.Flags()
	p.StringVarP(&f.message, "message", "m", "", "`text` to send (default with --count: numbered messages)")
	p.IntVarP(&f.count, "count", "n", 0, "`number` of messages to send (1 with --message)")
	p.Float64VarP(&f.rate, "rate", "r", 0, "`number` of messages per second; 0 waits for each echo")
	p.BoolVarP(&f.quiet, "quiet", "q", false, "do not print received messages")
	p.BoolVar(&f.json, "json", false, "print everything as JSON, one object per line, to standard output")
	p.BoolVar(&f.inBand, "in-band", true, "follow redirects inside the WebSocket, as browsers do; false follows HTTP 302")
	cli.AddCACertFlag(cmd, &f.cacert)
	p.StringVar(&f.origin, "origin", "", "`value` of the Origin header")
	p.StringArrayVarP(&f.header, "header", "H", nil, "`header` for the handshake, such as 'Authorization: Bearer TOKEN'; repeatable")
	p.StringArrayVar(&f.offer, "subprotocol", nil, "`name` of a subprotocol to offer; repeatable")
	p.DurationVar(&f.timeout, "timeout", 30*time.Second, "give up after this `duration` without an echo or a connection")
	return cmd
}

func (f *clientFlags) complete(message bool) error {
	switch {
	case f.count < 0:
		return errors.New("--count: want 1 or more")
	case f.rate < 0 || f.rate > 1e6:
		return errors.New("--rate: want 0 to 1000000")
	case f.timeout <= 0:
		return errors.New("--timeout: want more than 0")
	case f.rate > 0 && f.count == 0:
		return errors.New("--rate needs --count")
	case message && f.count == 0:
		f.count = 1
	}
	return nil
}

// runClient talks until everything is back, the input ends, or ctx.
func runClient(ctx context.Context, uri string, f clientFlags, in io.Reader, out, errOut io.Writer) error {
	header, err := headerOf(f.header)
	if err != nil {
		return err
	}
	trust, err := cli.Trusting(f.cacert)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t := newTalk(f, newReporter(f.json, out, errOut))
	states, messages := make(chan client.State), make(chan client.Message)
	o := client.Options{TLS: trust, InBand: f.inBand, Origin: f.origin, Header: header, Subprotocols: f.offer, CloseTimeout: maxClose}
	progress := make(progressDialer, 1)
	o.DialContext, o.Proxy = progress.dial, http.ProxyFromEnvironment
	c, err := client.New(uri, o, client.Handlers{
		State:   func(s client.State) { pass(ctx, states, s) },
		Message: func(m client.Message) { pass(ctx, messages, m) },
	})
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	var lines chan string
	if f.count == 0 {
		lines = make(chan string)
		// A read of the standard input cannot be broken off: the goroutine may
		// outlive this function, and ends with the process.
		go readLines(ctx, in, lines)
	}
	err = t.loop(ctx, lines, states, messages, ended)
	end := closer{c, states, messages, ended, progress}
	if err != nil || ctx.Err() != nil || !t.hasUnconfirmedLines() {
		end.closeBriefly()
	} else if lost := end.confirmDelivery(ctx, t); lost != nil {
		t.r.failed(fmt.Errorf("the last lines may not have arrived: %w", lost))
		err = errReported
	}
	cancel()
	t.r.summary(t)
	return err
}

// headerOf reads lines as they stand in a request.
func headerOf(lines []string) (http.Header, error) {
	h := make(http.Header)
	for _, line := range lines {
		name, value, ok := strings.Cut(line, ":")
		if !ok {
			return nil, errors.New("--header: want 'Name: value'")
		}
		h.Add(strings.TrimSpace(name), value)
	}
	return h, nil
}

func pass[T any](ctx context.Context, to chan<- T, v T) {
	select {
	case to <- v:
	case <-ctx.Done():
	}
}

func readLines(ctx context.Context, in io.Reader, lines chan<- string) {
	defer close(lines)
	s := bufio.NewScanner(in)
	s.Buffer(nil, 16<<20)
	for s.Scan() {
		pass(ctx, lines, s.Text())
	}
	if err := s.Err(); err != nil {
		fmt.Fprintln(os.Stderr, "kzfast client: standard input:", err)
	}
}
