package accept

import (
	"cmp"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

// ClientRulesOf returns the per-client limits of the service s.
func ClientRulesOf(s *conf.Service) clientlimit.Rules {
	o := &s.AcceptOptions.Clients
	r := clientlimit.Rules{
		Service: cmp.Or(o.Service, s.Name, s.Pos.String()), Allow: o.Allow, Deny: o.Deny, IPv6Prefix: o.IPv6Prefix,
		Handshakes: rateOf(o.HandshakeRate), Connections: o.Connections,
	}
	if o.HandshakeBurst > 0 {
		r.Handshakes.Burst = float64(o.HandshakeBurst)
	}
	if s.Type == "balancer" { // the member that serves the client applies the other limits
		return r
	}
	r.UserConnections = o.UserConnections
	r.Traffic = clientlimit.Traffic{
		Messages: rateOf(o.MessageRate),
		Bytes:    clientlimit.Rate{PerSecond: float64(o.ByteRate), Burst: float64(o.ByteRate)},
	}
	return r
}

// rateOf converts f to a rate whose burst is the count of one period.
func rateOf(f conf.Frequency) clientlimit.Rate {
	if f.Count == 0 {
		return clientlimit.Rate{}
	}
	return clientlimit.Rate{PerSecond: f.Count / f.Period.Seconds(), Burst: max(f.Count, 1)}
}
