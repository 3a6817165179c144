package upstream

import "errors"

// A DroppedProbe is the error of a probe whose connection the server closed on receiving the request, although it keeps
// idle connections open. The server is running, but may be broken, or serve only other paths.
type DroppedProbe struct{ Err error }

func (d DroppedProbe) Error() string { return d.Err.Error() }

func (d DroppedProbe) Unwrap() error { return d.Err }

// toleratesProbe reports whether e stays in rotation although its probe has failed with err. The last usable endpoint
// survives a [DroppedProbe]. Otherwise clients with Request.HealthyOnly would wait in vain for a running backend whose
// probes never pass.
func (p *Pool) toleratesProbe(e *Endpoint, err error) bool {
	_, isDropped := errors.AsType[DroppedProbe](err)
	takesClients := func(other *Endpoint) bool { return other.InRotation() && !other.Drained() }
	return isDropped && !e.hasOther(p.Endpoints(), takesClients)
}
