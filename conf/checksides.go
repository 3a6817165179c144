package conf

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/agext/levenshtein"
)

// An end is a meeting place with the file that it stands in.
type end struct {
	*Meeting
	cfg   *Config
	names map[string]*Reversed
}

// endsOf lists the outer and the inner ends of several files.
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

// sides compares outer gateways with inner ones: KZ-25.
type sides struct {
	*report
	outer, inner []*end
	partners     map[*end][]*end // of an outer end: the inner ones that mean it
}

func checkSides(rep *report, cfgs []*Config) {
	s := sides{report: rep, partners: make(map[*end][]*end)}
	if s.outer, s.inner = endsOf(cfgs); len(s.outer) == 0 || len(s.inner) == 0 {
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
	met, reached := s.reachedBy(in), true
	if len(met) == 0 {
		out := s.nearest(in)
		if out == nil {
			s.warnf(in.Pos, "KZ-25", "none of the outer gateways listens at the meeting place %s (they do at %s); correct it, or give the file of its gateway too", in.Place, placesOfEnds(s.outer))
			return
		}
		what := unlikePlaces(in.Place, out.Place)
		met, reached = []*end{out}, false
		if what == "" { // a proxy on the way may name another host
			s.warnf(in.Pos, "KZ-25", "the meeting place %s has another host than %s (%s), which answers to its own name alone; write the same on both sides, or give the file of its gateway too", in.Place, out.Place, out.Pos.from(in.Pos))
		} else {
			s.errorf(in.Pos, "KZ-25", "the meeting place %s differs from %s (%s) in %s, so the two never meet; write the same on both sides, and in <tcp.bind> outside a port that is mapped", in.Place, out.Place, out.Pos.from(in.Pos), what)
		}
	}
	for _, out := range met {
		s.partners[out] = append(s.partners[out], in)
		var fit []*Reversed
		for _, r := range in.Names {
			if s.checkName(in, out, r) {
				fit = append(fit, r)
			}
		}
		if len(fit) > 0 && reached {
			s.add(in.Pos, "KZ-25", Info, "fits: this gateway binds %s at %s of %s%s", reversedNames(fit), out.Place, out.cfg.File, credentials(out, fit))
		}
	}
}

// reachedBy lists the outer ends to which an inner one connects.
func (s *sides) reachedBy(in *end) (met []*end) {
	alike := slices.DeleteFunc(slices.Clone(s.outer), func(out *end) bool { return out.cfg == in.cfg || unlikePlaces(in.Place, out.Place) != "" })
	for _, out := range alike {
		if placeOf(out.Place).Host == placeOf(in.Place).Host {
			met = append(met, out)
		}
	}
	if len(met) == 0 { // only a request names its host
		return slices.DeleteFunc(alike, func(out *end) bool { return !floating(out.Place) && !out.Place.Raw() })
	}
	for _, out := range alike {
		if in.Roams && !slices.Contains(met, out) && slices.ContainsFunc(met, func(m *end) bool { return oneCluster(m.cfg, out.cfg) }) {
			met = append(met, out)
		}
	}
	return met
}

func oneCluster(a, b *Config) bool {
	return a.Cluster != nil && b.Cluster != nil && a.Cluster.Name == b.Cluster.Name
}

// nearest is the outer end that an inner one probably means; nil when none has its host or one of its names.
func (s *sides) nearest(in *end) (best *end) {
	most := 0
	for _, out := range s.outer {
		points := 0
		if slices.ContainsFunc(in.Names, func(r *Reversed) bool { return out.names[r.Name] != nil }) {
			points += 4
		}
		if out.Place.Host == in.Place.Host {
			points += 2
		}
		if points > 0 && out.Place.Port == in.Place.Port {
			points++
		}
		if points > most && out.cfg != in.cfg {
			best, most = out, points
		}
	}
	return best
}

// unlikePlaces names what but the host tells two meeting places apart.
func unlikePlaces(a, b URI) string {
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
			s.errorf(r.Pos, "KZ-25", "%s will be refused: no service of %s connects to it by %s%s; write the same URI in <accept> inside and in <connect> outside", shown(r.Label()), out.cfg.File, out.Place, hint(r, in, []*end{out}, s.outer))
		}
		return false
	}
	fault := refusal(in, out, r, o)
	if fault != "" {
		s.errorf(r.Pos, "KZ-25", "%s cannot be bound at %s: %s", shown(r.Label()), o.Pos.from(r.Pos), fault)
	}
	return fault == ""
}

// refusal says why the two sides of a name do not accept each other, with the remedy; "" if they may.
func refusal(in, out *end, r, o *Reversed) string {
	common := commonKeys(r, o)
	named := slices.ContainsFunc(o.From, certified)
	allowed := keyAdmits(r, o)
	either := named && slices.ContainsFunc(o.From, func(who string) bool { return !certified(who) }) // a certificate does without a key
	switch {
	case r.Keys != nil && o.Keys == nil:
		return "this gateway wants proof of a key, and the outer one has none; add <kz:reverse.key> with a copy of the file there"
	case r.Keys == nil && o.Keys != nil && !either:
		return "the outer gateway wants a key, and this one has none; add <kz:reverse.key> with a copy of its file"
	case r.Keys != nil && common == nil:
		return fmt.Sprintf("the two files of <kz:reverse.key> have no key in common (%s here, %s there); copy a key from one to the other", keyNames(r.Keys), keyNames(o.Keys))
	case r.Keys != nil && !allowed && !named:
		return fmt.Sprintf("<kz:reverse.from> does not name a key that both have; add %s to it", keyNames(common))
	case in.cfg.KeyStore == nil && (out.requires(o) || named && !allowed):
		return "the outer gateway requires a certificate, and this one has no key store; add <security> with a <keystore>"
	}
	return ""
}

// keyAdmits reports whether kz:reverse.from, if the outer name o has one, names a key of the inner one.
func keyAdmits(r, o *Reversed) bool {
	return o.From == nil || slices.ContainsFunc(commonKeys(r, o), func(k ByteKey) bool { return slices.Contains(o.From, keyPrefix+k.ID) })
}

// commonKeys are those of the outer name o that the inner one has too, with their ids outside.
func commonKeys(r, o *Reversed) (common []ByteKey) {
	for _, k := range o.Keys {
		if slices.ContainsFunc(r.Keys, func(own ByteKey) bool { return bytes.Equal(own.Key, k.Key) }) {
			common = append(common, k)
		}
	}
	return common
}

// requires reports whether nobody binds a name of an outer end without a certificate.
func (e *end) requires(o *Reversed) bool {
	return o.Certificate || e.Service.Accepts[0].TLS && e.Service.AcceptOptions.TLS.VerifyClient == "required"
}

// credentials says by what all of the names are bound, as the end of a sentence.
func credentials(out *end, names []*Reversed) string {
	key := !slices.ContainsFunc(names, func(r *Reversed) bool { return r.Keys == nil })
	certificate := !slices.ContainsFunc(names, func(r *Reversed) bool {
		o := out.names[r.Name]
		return !out.requires(o) && keyAdmits(r, o)
	})
	switch {
	case key && certificate:
		return ", by a key that both have, if its certificate is accepted there"
	case key:
		return ", by a key that both have"
	case certificate:
		return ", if its certificate is accepted there"
	}
	return ""
}

// checkOuter finds names that nobody binds. An inner gateway whose file is not given may.
func (s *sides) checkOuter(out *end) {
	partners := s.partners[out]
	if len(partners) == 0 {
		s.warnf(out.Pos, "KZ-25", "none of the inner gateways connects to the meeting place %s (they do to %s), so clients of %s wait in vain; correct it, or give the file of its inner gateway too", out.Place, placesOfEnds(s.inner), reversedNames(out.Names))
		return
	}
	for _, r := range out.Names {
		if !s.full() && !slices.ContainsFunc(partners, func(in *end) bool { return in.names[r.Name] != nil }) {
			s.warnf(r.Pos, "KZ-25", "clients of %s wait in vain: none of the inner gateways accepts it by %s%s; write the same URI in <accept> inside, or give the file of the gateway that has it too", shown(r.Label()), out.Place, hint(r, out, partners, s.inner))
		}
	}
}

// hint says what a name of one end, which its partners lack, may be meant for: the same name at another
// of the places of the other side, or the most alike of the names that are left over there.
func hint(r *Reversed, own *end, partners, all []*end) string {
	var best *Reversed
	least := len(r.Name)
	for _, e := range all {
		if e.names[r.Name] != nil && e.Place != own.Place && slices.ContainsFunc(partners, func(p *end) bool { return p.cfg == e.cfg }) {
			return fmt.Sprintf(", but by %s", e.Place)
		}
	}
	const mostCompared = 50 // long names are compared in quadratic time
	compared := 0
	for _, e := range partners {
		for _, other := range e.Names {
			if own.names[other.Name] != nil || compared == mostCompared {
				continue
			}
			compared++
			if d := distance(r.Name, other.Name); d < least || best == nil {
				best, least = other, d
			}
		}
	}
	if best == nil || compared > 1 && least > len(r.Name)/3 {
		return ""
	}
	return ", it could be " + shown(best.Label())
}

// distance is the edit distance of the first hundred bytes of a and b.
func distance(a, b string) int {
	const most = 100
	return levenshtein.Distance(a[:min(len(a), most)], b[:min(len(b), most)], nil)
}

func placesOfEnds(ends []*end) string {
	var all []URI
	for _, e := range ends {
		all = append(all, e.Place)
	}
	return uris(all)
}
