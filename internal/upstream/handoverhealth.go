package upstream

import "errors"

// A client with a handover waits for a backend that is down, because that is usually restarting; see
// Request.HealthyOnly. This file keeps it from waiting for a running backend whose probes never pass.

// A DroppedProbe is the error of a probe whose request the server has dropped, although it keeps a silent connection
// open. That server may be broken, or serve only other paths.
type DroppedProbe struct{ Err error }

func (d DroppedProbe) Error() string { return d.Err.Error() }

func (d DroppedProbe) Unwrap() error { return d.Err }

// toleratesProbe reports whether e stays in rotation although its probe has failed with err.
func (p *Pool) toleratesProbe(e *Endpoint, err error) bool {
	_, isDropped := errors.AsType[DroppedProbe](err)
	takesClients := func(other *Endpoint) bool { return other.InRotation() && !other.Drained() }
	return isDropped && !e.hasOther(p.Endpoints(), takesClients)
}
