package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"regexp"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/command/cli"
)

// feedFlags are the flags of 'kzfast feed'.
type feedFlags struct {
	cacert string
	time   time.Duration
	ignore string
	header []string
}

// maxCaptureBytes bounds the capture of one connection.
const maxCaptureBytes = 64 << 20

func newFeed() *cobra.Command {
	var f feedFlags
	cmd := &cobra.Command{
		Use:   "feed URI [URI]",
		Short: "Check whether a feed is suitable for replay (kz:resume)",
		Long: `Subscribe to a feed at two addresses and report whether both deliver the same messages in
the same order, and with how much delay between them. kz:resume on a broadcast requires that.

Give the URIs of two members, or the URI of a WebSocket backend, which is then subscribed to
twice. If the messages differ only in timestamps, connection IDs or heartbeats, the report
suggests a value for kz:resume.ignore, which you can try with --ignore.

Exit status: 0 if the feeds match, 1 if they differ, 255 if there is nothing to compare.`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			return runFeed(ctx, [2]string{args[0], args[len(args)-1]}, f, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	p := cmd.Flags()
	p.DurationVar(&f.time, "time", 20*time.Second, "`duration` of the comparison")
	p.StringVar(&f.ignore, "ignore", "", "`regexp` for parts of messages to ignore, as in kz:resume.ignore")
	p.StringArrayVarP(&f.header, "header", "H", nil, "`header` for the handshake, such as 'Authorization: Bearer TOKEN'; repeatable")
	cli.AddCACertFlag(cmd, &f.cacert)
	return cmd
}

// runFeed captures both feeds until the time is up or ctx ends, and prints how they compare.
func runFeed(ctx context.Context, uris [2]string, f feedFlags, out, errOut io.Writer) error {
	if f.time <= 0 {
		return errors.New("--time: want more than 0")
	}
	header, err := headerOf(f.header)
	if err != nil {
		return err
	}
	trust, err := cli.Trusting(f.cacert)
	if err != nil {
		return err
	}
	var ignore *regexp.Regexp
	if f.ignore != "" {
		ignore, err = regexp.Compile(f.ignore)
		if err != nil {
			return fmt.Errorf("--ignore: %w", err)
		}
	}
	var conns [2]*client.Conn
	for i, uri := range uris {
		c, err := client.Dial(ctx, uri, client.Options{TLS: trust, Header: header, CloseTimeout: time.Second})
		if err != nil {
			fmt.Fprintln(errOut, err)
			return errReported
		}
		defer c.Close(closeNormal, "")
		conns[i] = c
	}
	fmt.Fprintf(errOut, "listening for %v: A is %s, B is %s\n", f.time, conns[0].URI(), conns[1].URI())
	received := captureBoth(ctx, conns, f.time, errOut)
	if len(received[0])+len(received[1]) == 0 {
		fmt.Fprintln(errOut, "neither received any messages: listen for a longer --time")
		return errReported
	}
	same := printComparison(out, received[0], received[1], ignore)
	if conns[0].URI() == conns[1].URI() {
		fmt.Fprintln(out, "Both connections reached the same address. A gateway shares one backend connection among all its clients, so name two members.")
	}
	if !same {
		return &cli.Failure{Status: 1}
	}
	return nil
}

// captureBoth returns the messages that each connection receives within d, and reports one that ends early.
func captureBoth(ctx context.Context, conns [2]*client.Conn, d time.Duration, errOut io.Writer) (received [2][]message) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var ends [2]chan error
	for i, c := range conns {
		ends[i] = make(chan error, 1)
		go func() {
			var err error
			received[i], err = capture(ctx, c)
			ends[i] <- err
		}()
	}
	for i, c := range conns {
		if err := <-ends[i]; err != nil {
			fmt.Fprintf(errOut, "%s has ended: %v\n", c.URI(), err)
		}
	}
	return received
}

// capture reads until ctx ends or maxCaptureBytes is reached. It returns an error if the connection ends first.
func capture(ctx context.Context, c *client.Conn) (received []message, err error) {
	for size := 0; size < maxCaptureBytes; {
		m, err := c.Read(ctx)
		if err != nil {
			if ctx.Err() != nil { // The time is up.
				err = nil
			}
			return received, err
		}
		received = append(received, message{m.Data, time.Now()})
		size += len(m.Data)
	}
	return received, nil
}
