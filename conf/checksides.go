package conf

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/agext/levenshtein"
)

// An end is one side of a tunnel endpoint, with the file that configures it.
type end struct {
	*Meeting
	cfg   *Config
	names map[string]*Reversed
}

// endsOf returns the outer and the inner ends of several files.
func endsOf(cfgs []*Config) (outer, inner []*end) {
	for _, c := range cfgs {
		for _, m := range c.Meetings {
			e := &end{m, c, make(map[string]*Reversed)}
			for _, r := range m.Names {
				e.names[r.Name] = r
			}
			if m.Service != nil {
				outer = append(outer, e)
			} else {
				inner = append(inner, e)
			}
		}
	}
	return outer, inner
}

// sides checks outer gateways against inner ones (KZ-25).
type sides struct {
	*report
	outer, inner []*end
	partners     map[*end][]*end // the inner ends that are meant for each outer end
}

func checkSides(rep *report, cfgs []*Config) {
	s := sides{report: rep, partners: make(map[*end][]*end)}
	s.outer, s.inner = endsOf(cfgs)
	if len(s.outer) == 0 || len(s.inner) == 0 {
		return
	}
	for _, in := range s.inner {
		s.checkInner(in)
	}
	for _, out := range s.outer {
		s.checkOuter(out)
	}
}

func (s *sides) checkInner(in *end) {
	targets, reached := s.reachedBy(in), true
	if len(targets) == 0 {
		out := s.nearest(in)
		if out == nil {
			s.warnf(in.Pos, "KZ-25", "none of the outer gateways listens at the tunnel endpoint %s (they listen at %s); correct it, or also pass the file of its gateway", in.Place, endpointsOf(s.outer))
			return
		}
		what := endpointDiff(in.Place, out.Place)
		targets, reached = []*end{out}, false
		if what == "" { // a proxy in between may rewrite the host
			s.warnf(in.Pos, "KZ-25", "the tunnel endpoint %s has a different host than %s (%s), which only accepts its own host name; use the same host on both sides, or also pass the file of its gateway", in.Place, out.Place, out.Pos.from(in.Pos))
		} else {
			s.errorf(in.Pos, "KZ-25", "the tunnel endpoint %s differs from %s (%s) in %s, so no tunnel can be opened; use the same URI on both sides, and put a mapped port in the outer gateway's <tcp.bind>", in.Place, out.Place, out.Pos.from(in.Pos), what)
		}
	}
	for _, out := range targets {
		s.partners[out] = append(s.partners[out], in)
		var fit []*Reversed
		for _, r := range in.Names {
			if s.checkName(in, out, r) {
				fit = append(fit, r)
			}
		}
		if len(fit) > 0 && reached {
			s.add(in.Pos, "KZ-25", Info, "matches: this gateway binds %s at %s of %s%s", reversedNames(fit), out.Place, out.cfg.File, credentials(out, fit))
		}
	}
}

// reachedBy returns the outer ends that an inner end connects to.
func (s *sides) reachedBy(in *end) (targets []*end) {
	alike := slices.DeleteFunc(slices.Clone(s.outer), func(out *end) bool { return out.cfg == in.cfg || endpointDiff(in.Place, out.Place) != "" })
	for _, out := range alike {
		if canonicalEndpoint(out.Place).Host == canonicalEndpoint(in.Place).Host {
			targets = append(targets, out)
		}
	}
	if len(targets) == 0 { // only an HTTP request carries the host name
		return slices.DeleteFunc(alike, func(out *end) bool { return !floating(out.Place) && !out.Place.Raw() })
	}
	for _, out := range alike {
		if in.Roams && !slices.Contains(targets, out) && slices.ContainsFunc(targets, func(m *end) bool { return oneCluster(m.cfg, out.cfg) }) {
			targets = append(targets, out)
		}
	}
	return targets
}

func oneCluster(a, b *Config) bool {
	return a.Cluster != nil && b.Cluster != nil && a.Cluster.Name == b.Cluster.Name
}

// nearest returns the outer end that in probably means, or nil if none shares its host or one of its names.
func (s *sides) nearest(in *end) (best *end) {
	bestScore := 0
	for _, out := range s.outer {
		score := 0
		if slices.ContainsFunc(in.Names, func(r *Reversed) bool { return out.names[r.Name] != nil }) {
			score += 4
		}
		if out.Place.Host == in.Place.Host {
			score += 2
		}
		if score > 0 && out.Place.Port == in.Place.Port {
			score++
		}
		if score > bestScore && out.cfg != in.cfg {
			best, bestScore = out, score
		}
	}
	return best
}

// endpointDiff names the parts, other than the host, in which two endpoints differ.
func endpointDiff(a, b URI) string {
	var what []string
	if a.Scheme != b.Scheme {
		what = append(what, "scheme")
	}
	if a.Port != b.Port {
		what = append(what, "port")
	}
	if a.Raw() == b.Raw() && requestsOf(a).path != requestsOf(b).path {
		what = append(what, "path")
	}
	return strings.Join(what, " and ")
}

// checkName reports whether an inner end can bind its name at an outer one.
func (s *sides) checkName(in, out *end, r *Reversed) bool {
	o := out.names[r.Name]
	if o == nil {
		nested := slices.ContainsFunc(r.above(), func(name string) bool {
			return out.names[name] != nil && in.names[name] != nil && r.nestsIn(in.names[name])
		})
		if !nested && !s.full() {
			s.errorf(r.Pos, "KZ-25", "%s will be refused: no service of %s connects to it through %s%s; use the same URI in the inner <accept> and the outer <connect>", shown(r.Label()), out.cfg.File, out.Place, hint(r, in, []*end{out}, s.outer))
		}
		return false
	}
	fault := refusal(in, out, r, o)
	if fault != "" {
		s.errorf(r.Pos, "KZ-25", "%s cannot be bound at %s: %s", shown(r.Label()), o.Pos.from(r.Pos), fault)
	}
	s.checkResumption(r, o)
	return fault == ""
}

// checkResumption warns of an outer proxy in front of an inner service with kz:client.grace. It ends each WebSocket and
// makes a handshake of its own, which asks for no session.
func (s *sides) checkResumption(inner, outer *Reversed) {
	resumes := func(c *Service) bool { return c.ResumeOptions().Grace > 0 }
	if !slices.ContainsFunc(inner.Services, resumes) {
		return
	}
	for _, c := range outer.Services {
		if c.Proxy != nil && !resumes(c) && !c.Connects[0].Raw() {
			s.warnf(c.Pos, "KZ-25", "service %q is a proxy, so its WebSockets get no session from the <kz:client.grace> of the inner gateway (%s); make it an http.proxy", shown(c.Name), inner.Pos.from(c.Pos))
		}
	}
}

// refusal explains why the two sides of a name reject each other, with a remedy. It returns "" if they may match.
func refusal(in, out *end, r, o *Reversed) string {
	common := commonKeys(r, o)
	named := slices.ContainsFunc(o.From, isCertName)
	allowed := keyAdmits(r, o)
	either := named && slices.ContainsFunc(o.From, func(who string) bool { return !isCertName(who) }) // a certificate suffices without a key
	switch {
	case r.Keys != nil && o.Keys == nil:
		return "this gateway requires a key, and the outer gateway has none; add <kz:reverse.key> there, with a copy of the file"
	case r.Keys == nil && o.Keys != nil && !either:
		return "the outer gateway requires a key, and this gateway has none; add <kz:reverse.key> with a copy of its file"
	case r.Keys != nil && common == nil:
		return fmt.Sprintf("the two files of <kz:reverse.key> have no key in common (%s here, %s there); copy a key from one to the other", keyNames(r.Keys), keyNames(o.Keys))
	case r.Keys != nil && !allowed && !named:
		return fmt.Sprintf("<kz:reverse.from> does not name a key that both have; add %s to it", keyNames(common))
	case in.cfg.KeyStore == nil && (out.requires(o) || named && !allowed):
		return "the outer gateway requires a certificate, and this one has no key store; add <security> with a <keystore>"
	}
	return ""
}

// keyAdmits reports whether the outer name o has no kz:reverse.from, or one that lists a key of the inner name r.
func keyAdmits(r, o *Reversed) bool {
	return o.From == nil || slices.ContainsFunc(commonKeys(r, o), func(k ByteKey) bool { return slices.Contains(o.From, keyPrefix+k.ID) })
}

// commonKeys returns the keys of the outer name o that the inner name r also has, with their outer ids.
func commonKeys(r, o *Reversed) (common []ByteKey) {
	for _, k := range o.Keys {
		if slices.ContainsFunc(r.Keys, func(own ByteKey) bool { return bytes.Equal(own.Key, k.Key) }) {
			common = append(common, k)
		}
	}
	return common
}

// requires reports whether binding the outer name o requires a certificate.
func (e *end) requires(o *Reversed) bool {
	return o.Certificate || e.Service.Accepts[0].TLS && e.Service.AcceptOptions.TLS.RequiresCertificate()
}

// credentials describes how all the names are authenticated, as the end of a sentence.
func credentials(out *end, names []*Reversed) string {
	key := !slices.ContainsFunc(names, func(r *Reversed) bool { return r.Keys == nil })
	certificate := !slices.ContainsFunc(names, func(r *Reversed) bool {
		o := out.names[r.Name]
		return !out.requires(o) && keyAdmits(r, o)
	})
	switch {
	case key && certificate:
		return ", with a shared key, if its certificate is accepted there"
	case key:
		return ", with a shared key"
	case certificate:
		return ", if its certificate is accepted there"
	}
	return ""
}

// checkOuter finds names that no inner gateway binds. It only warns, because not every inner file may have been given.
func (s *sides) checkOuter(out *end) {
	partners := s.partners[out]
	if len(partners) == 0 {
		s.warnf(out.Pos, "KZ-25", "none of the inner gateways connects to the tunnel endpoint %s (they connect to %s), so clients of %s are never served; correct it, or also pass the file of its inner gateway", out.Place, endpointsOf(s.inner), reversedNames(out.Names))
		return
	}
	for _, r := range out.Names {
		if !s.full() && !slices.ContainsFunc(partners, func(in *end) bool { return in.names[r.Name] != nil }) {
			s.warnf(r.Pos, "KZ-25", "clients of %s are never served: none of the inner gateways accepts it through %s%s; use the same URI in the inner <accept>, or also pass the file of the gateway that has it", shown(r.Label()), out.Place, hint(r, out, partners, s.inner))
		}
	}
}

// hint suggests what was meant by a name that an end's partners lack: the same name at another endpoint of the other
// side, or the most similar of that side's unmatched names.
func hint(r *Reversed, own *end, partners, all []*end) string {
	var best *Reversed
	minDistance := len(r.Name)
	for _, e := range all {
		if e.names[r.Name] != nil && e.Place != own.Place && slices.ContainsFunc(partners, func(p *end) bool { return p.cfg == e.cfg }) {
			return fmt.Sprintf(", but through %s", e.Place)
		}
	}
	const maxCompared = 50 // edit distance takes quadratic time
	compared := 0
	for _, e := range partners {
		for _, other := range e.Names {
			if own.names[other.Name] != nil || compared == maxCompared {
				continue
			}
			compared++
			if d := distance(r.Name, other.Name); d < minDistance || best == nil {
				best, minDistance = other, d
			}
		}
	}
	if best == nil || compared > 1 && minDistance > len(r.Name)/3 {
		return ""
	}
	return ", perhaps you meant " + shown(best.Label())
}

// distance returns the edit distance between the first hundred bytes of a and b.
func distance(a, b string) int {
	const maxBytes = 100
	return levenshtein.Distance(a[:min(len(a), maxBytes)], b[:min(len(b), maxBytes)], nil)
}

func endpointsOf(ends []*end) string {
	var all []URI
	for _, e := range ends {
		all = append(all, e.Place)
	}
	return uris(all)
}
