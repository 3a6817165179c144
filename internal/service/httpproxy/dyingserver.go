package httpproxy

import (
	"errors"
	"syscall"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A server that is killed loses its connections before its listening socket. A request's only resend can therefore
// land in the listen queue, which the kernel resets a moment later. This file keeps such a resend from counting.

// checkForDeath connects once more to an endpoint that has reset the new connection of a resend, and reports whether
// it does. If the endpoint refuses, the request goes on as after any failed dial. If it accepts, the request fails.
func (c *connection) checkForDeath(err error) bool {
	if c.reused || c.mayResend() || c.req.deathCheck != notChecked || !c.canRepeatHead() || !errors.Is(err, syscall.ECONNRESET) {
		return false
	}
	c.req.deathCheck = checking
	c.logAttempt(err)
	c.closeSocket(session.Transport.Close)
	c.socket, c.early = socket{}, buffers.Clone(c.requestHead)
	c.lease.AcquireAt(c.lease.Endpoint())
	c.Dial()
	return true
}

// endDeathCheck takes the result of a dial. If the dial was that of checkForDeath, and does not show that the server is
// gone, it fails the request and reports true.
func (c *connection) endDeathCheck(dialErr error) bool {
	if c.req.deathCheck != checking {
		return false
	}
	c.req.deathCheck = checked
	if errors.Is(dialErr, syscall.ECONNREFUSED) {
		return false
	}
	c.fail(syscall.ECONNRESET)
	return true
}

// A deathCheck is the progress of checkForDeath, which runs at most once for a request.
type deathCheck uint8

const (
	notChecked deathCheck = iota
	checking
	checked
)
