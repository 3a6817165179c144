//go:build linux

package fleets

import (
	"context"

	library "github.com/kzfast/kzfast/client"
)

// runLibrary stays connected through package client, with its default heartbeat and backoff.
func (c *client) runLibrary(ctx context.Context) {
	options := library.Options{
		InBand: c.f.Is("client", "in-band"), Jar: c.user.jar, LookupNetIP: c.lookup, DialContext: c.dial, Rand: c.user.rand.Float64,
	}
	options.Prepare = func(_ context.Context, a *library.Attempt) error {
		a.Header.Set(ticketHeader, c.newTicket())
		return nil
	}
	if c.f.hasTLS() {
		options.TLS = c.tlsConfig()
	}
	l, err := library.New(c.f.url(publicName), options, library.Handlers{
		State:   func(s library.State) { c.onState(ctx, s) },
		Message: func(m library.Message) { c.onResponse(string(m.Data)) },
	})
	if err != nil {
		panic(err)
	}
	_ = l.Run(ctx) // a client that gives up is offline from then on
}

func (c *client) onState(ctx context.Context, s library.State) {
	switch s.Phase {
	case library.Connecting:
		c.onAttempt()
	case library.Open:
		_ = s.Conn.Write(ctx, library.Text(c.name)) // a failure ends the connection
	case library.Waiting:
		c.retryAt = c.f.now() + s.Delay
	case library.Closed:
		c.onClose()
	}
}
