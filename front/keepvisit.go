package front

import "github.com/kzfast/kzfast/session"

// Keep implements [session.Keeper]. In the new process a request begins anew, if it can
// (see [Unanswered]), and a tunnel goes on as one to another member does.
func (v *visit) Keep(p session.Passage) (any, bool) {
	if !v.tunnels {
		return keepUnanswered(v.x, p)
	}
	return v.keep(&KeptRelay{Client: v.RemoteAddr()}, &v.expiry, p)
}
