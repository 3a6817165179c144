package upstream

// A Preview says where a client would go now.
type Preview struct {
	Backend  int       // by index; the first if there is no endpoint
	Endpoint *Endpoint // nil with Err
	Err      error     // as from [Lease.Acquire]
	IsDown   bool      // the endpoint is a last resort
}

// Preview is [Lease.Acquire] without taking a slot or a turn. It ignores pacing, and relays through other members.
func (l *Lease) Preview() Preview {
	trial := l.pool.NewLease(l.Request())
	switch c, shouldWait := l.pool.pick(l.pool.current(), &trial, trial.policy()); {
	case shouldWait:
		return Preview{Err: ErrBusy}
	case c.endpoint == nil:
		return Preview{Err: trial.noEndpoint()}
	default:
		return Preview{Backend: c.endpoint.Backend.Index, Endpoint: c.endpoint, IsDown: c.endpoint.down.Load()}
	}
}
