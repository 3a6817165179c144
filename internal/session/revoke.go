package session

import "github.com/kzfast/kzfast/wsproto"

// Revoke closes c because its client may not use the service any more: its login has expired, a reload has withdrawn its
// access, or an operator has kicked it. Unlike after Close, nothing more of the client reaches a backend, not even what
// it has sent before.
func Revoke(c Session, why End, code wsproto.Code, reason string) {
	c.entry().Ends(why)
	c.entry().Note(Ending{Reason: reason})
	c.Revoke(code, reason)
}
