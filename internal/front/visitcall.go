package front

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
)

// A site may end its visit at any time, but the exchange goes on using that visit after it has called the site. So an end
// during such a call takes effect when the call returns.

// A callState says whether the site is being called, and how it has ended the visit meanwhile.
type callState uint8

const (
	callNone     callState = iota
	callActive             // The site is being called, and has not ended the visit.
	callEnded              // The site has called End during the call.
	callAnswered           // The site has called Answer during the call.
	callCut                // The site has called Cut during the call.
)

// beginCall marks the start of a call into the site, during which the end of the visit is deferred.
func (v *visit) beginCall() {
	v.call, v.w.calling = callActive, v.x.t
}

// deferEnd reports whether the site is being called, and if so notes the end for endCall. The first end counts.
func (v *visit) deferEnd(end callState) bool {
	if v.call == callActive {
		v.call = end
	}
	return v.call != callNone
}

// endCall carries out the End, Answer or Cut that was deferred since beginCall, if any. Call it when the exchange no
// longer needs the visit.
func (v *visit) endCall() {
	end := v.call
	v.call, v.w.calling = callNone, nil
	switch end {
	case callEnded:
		v.End()
	case callAnswered:
		v.Answer()
	case callCut:
		v.Cut()
	}
}

// abortInterruptedCall resets the client whose site has panicked, since nothing would end its visit. The engine resets only
// the connection whose event it was, which may be a backend's.
func (w *Worker) abortInterruptedCall() {
	if w.calling != nil {
		w.Loop.Post(w.calling.Abort)
	}
}

// proxy returns the site's handler of this request if it is a [httpsite.Proxy], and otherwise nil.
func (v *visit) proxy() httpsite.Proxy {
	p, _ := v.visitor.(httpsite.Proxy)
	return p
}

// claim returns the site's handler of this request if it is a [session.Claim] on a backend, and otherwise nil.
func (v *visit) claim() session.Claim {
	c, _ := v.visitor.(session.Claim)
	return c
}
