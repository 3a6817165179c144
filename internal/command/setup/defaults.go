package setup

import "github.com/kzfast/kzfast/conf"

// Versioned reports whether the configuration names a version of the defaults. If not, it sets each recommended option itself.
func (p *Plan) Versioned() bool { return p.Defaults >= conf.Defaults14 }

// SetsForwarding reports whether the configuration sets the options for forwarding headers explicitly. With a reverse
// tunnel it always does, because no version of the defaults covers that case.
func (p *Plan) SetsForwarding() bool { return !p.Versioned() || p.Firewall }

// SetsHost reports whether kz:connect.host is written. Its versioned default is the public host for a backend without TLS.
func (p *Plan) SetsHost() bool { return p.SetsForwarding() || p.back.AnyHost() == p.back.Secure() }
