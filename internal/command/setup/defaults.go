package setup

import "github.com/kzfast/kzfast/conf"

// Versioned reports whether the generated configuration selects its defaults with kz:defaults. If not, it has to set
// each recommended option explicitly.
func (p *Plan) Versioned() bool { return p.Defaults != conf.KaazingFile }

// SetsForwarding reports whether the configuration sets the options for forwarding headers explicitly. With a reverse
// tunnel it always does, because no version of the defaults covers that case.
func (p *Plan) SetsForwarding() bool { return !p.Versioned() || p.Firewall }

// SetsHost reports whether the generated configuration must set kz:connect.host explicitly. With kz:defaults it can be
// omitted where the default fits, which sends the public host to backends without TLS.
func (p *Plan) SetsHost() bool { return p.SetsForwarding() || p.back.AnyHost() == p.back.Secure() }
