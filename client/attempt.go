package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/kzfast/kzfast/wsproto"
)

// An Attempt holds the parameters of one connection attempt. Options.Prepare may change any of them.
type Attempt struct {
	URI          string      // as given to [New] or [Dial]
	Header       http.Header // a copy of Options.Header, never nil
	Subprotocols []string    // a copy of Options.Subprotocols
	// Last is the error that ended the previous attempt or connection. It is nil for the first attempt, and while the
	// client moves from one connection to the next.
	Last error
}

// prepare lets the application adjust the next attempt.
func (d *dialer) prepare(ctx context.Context) error {
	if d.o.Prepare == nil {
		return nil
	}
	a := Attempt{URI: d.uri, Header: d.o.Header.Clone(), Subprotocols: slices.Clone(d.o.Subprotocols), Last: d.last}
	if a.Header == nil {
		a.Header = http.Header{}
	}
	ctx, cancel := context.WithTimeout(ctx, d.o.HandshakeTimeout)
	defer cancel()
	d.preparing.Lock()
	err := d.o.Prepare(ctx, &a)
	d.preparing.Unlock()
	if err == nil {
		err = d.begin(a)
	}
	if err != nil {
		return fmt.Errorf("prepare: %w", err)
	}
	return nil
}

// begin makes the following handshakes use the URI, headers and subprotocols of a. It returns an error if they do not
// form a valid handshake request.
func (d *dialer) begin(a Attempt) error {
	u, err := parseURI(a.URI)
	if err != nil {
		return err
	}
	d.origin, d.header, d.protocols = u, a.Header, nil
	for _, p := range a.Subprotocols {
		if !slices.Contains(d.protocols, p) { // RFC 6455 §4.1 forbids duplicates
			d.protocols = append(d.protocols, p)
		}
	}
	h, err := d.handshake(u)
	if err == nil {
		_, err = h.Append(nil)
	}
	return err
}

// final reports whether retrying after err is pointless.
func (d *dialer) final(err error) bool {
	return !retryable(err) && (d.o.Prepare == nil || !expired(err))
}

// expired reports whether the server rejected the credentials as invalid or expired.
func expired(err error) bool {
	if status, ok := errors.AsType[*StatusError](err); ok {
		return status.Code == http.StatusUnauthorized || status.Code == http.StatusForbidden
	}
	return closeCode(err) == wsproto.CodePolicyViolation
}
