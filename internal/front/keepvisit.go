package front

import "github.com/kzfast/kzfast/internal/session"

// Keep implements [session.Keeper]. In the new process a request begins anew, if it can
// (see [Unanswered]), and a tunnel goes on as one to another member does.
func (v *visit) Keep(p session.Passage) (any, bool) {
	if !v.tunnels {
		return keepUnanswered(v.x, p)
	}
	k := &KeptRelay{Client: v.RemoteAddr()}
	if c, ok := v.visitor.(session.Claim); ok {
		k.BackEnd = c.BackEnd()
	}
	return v.keep(k, &v.expiry, p)
}
