//go:build linux

package illness

import (
	"errors"
	"fmt"

	"github.com/kzfast/kzfast/e2e/harness"
)

// FailAtIllMember connects to the own URL of the member [Ill], and has its backend close with 1011, even a healthy one.
func (c *Cluster) FailAtIllMember() error {
	ws, err := harness.Open(c.NewClient(Ordinary).dial, c.IllMember().Addr(), c.IllMember().URI())
	if err != nil {
		return err
	}
	defer ws.Close()
	if _, err = Request(ws, BadRequest); !errors.As(err, new(*harness.Closed)) {
		return errors.Join(fmt.Errorf("the backend has not closed on %q", BadRequest), err)
	}
	return nil
}

// IgnoreRedirectToIllMember sends a new client to an entrance. It follows its redirect unless that leads to the member [Ill].
func (c *Cluster) IgnoreRedirectToIllMember(entrance int) error {
	client := c.NewClient(Follower)
	target, err := client.redirect(c.addresses[entrance])
	if err != nil || target.Host == c.IllMember().Addr() {
		return err
	}
	ws, err := harness.Open(client.dial, target.Host, target.String())
	if err != nil {
		return err
	}
	defer Leave(ws)
	_, err = Request(ws, Hello)
	return err
}
