package conf

import (
	"cmp"
	"slices"
	"strings"
)

// retiredBlocks stood at the top level of 3.x files (§2.4).
var retiredBlocks = []string{"management", "session", "network"}

// checkBlock holds the children of n against the rows of b (§2.1): known,
// in order, often enough, of the right type. Children that pass get their row.
func (l *loader) checkBlock(n *node, b *block) {
	l.strayText(n)
	l.dropUnset(n, b)
	first := make(map[string]*node)
	counts := make(map[string]int)
	highest, highTag := 0, ""
	for _, c := range n.children {
		e, rank := l.rowOf(b, c)
		if e == nil {
			if !b.others || c.kz() {
				l.unknown(n, c, b)
			} else if b.note != "" {
				l.warnf(c.pos, "KZ-5", "%s<%s> inside <%s> is ignored: %s", l.inService(n), c.tag(), n.tag(), b.note)
			}
			continue
		}
		c.entry = e
		if !b.anyOrder && !c.kz() && e.State != Ignored {
			if rank = choiceRank(b, rank); rank < highest {
				l.warnOnce("order "+b.name+" "+c.tag(), c.pos, "E-2", "%selement <%s> comes after <%s> inside <%s>; it takes effect, but the schema's order is: %s", l.inService(n), c.tag(), highTag, n.tag(), l.order(b))
			} else {
				highest, highTag = rank, c.tag()
			}
		}
		name := e.canonical()
		if counts[name]++; e.Max != Many && counts[name] > e.Max {
			l.tooMany(n, c, e, first[name])
			c.bad = true
			continue
		}
		if first[name] == nil {
			first[name] = c
		}
		l.checkChild(c, e)
	}
	for _, e := range b.rows {
		if e.Min > 0 && counts[e.canonical()] < e.Min {
			l.missing(n, e)
		}
	}
}

// checkService is checkBlock for a service element, whose properties and
// counts depend on its type (§9.2).
func (l *loader) checkService(n *node) {
	l.checkBlock(n, serviceBlock)
	t := l.typeOf(n)
	if t == nil {
		return
	}
	n.one("type").text = t.name // it may be written in any case
	counts := make(map[string]int)
	for _, c := range n.children {
		counts[c.tag()]++
		if c.tag() == "balance" && t.name == "balancer" {
			continue // H-6 says why
		}
		if c.entry != nil && !t.may(c.tag()) {
			l.errorf(c.pos, "E-8", "%s: type %q does not allow <%s>; remove it", l.service(n), t.name, c.tag())
			c.bad = true
		}
	}
	for _, tag := range []string{"accept", "connect", "properties"} {
		switch missing := t.must(tag) && counts[tag] == 0; {
		case missing && tag == "properties":
			e := t.properties.rows[slices.IndexFunc(t.properties.rows, func(e *Entry) bool { return e.Min > 0 })]
			l.errorf(n.pos, cmp.Or(e.rule, "E-3"), "%s: a %s needs <properties> with a <%s>; add them", l.service(n), cmp.Or(t.called, t.name), e.Name)
		case missing:
			l.errorf(n.pos, "E-3", "%s: type %q needs at least one <%s>; add it", l.service(n), t.name, tag)
		}
	}
	if p := n.one("properties"); p != nil && !p.bad && t.properties != nil {
		l.checkBlock(p, t.properties)
	}
}

// rowOf finds the row of an element in a block, honouring Until, and its rank.
func (l *loader) rowOf(b *block, c *node) (*Entry, int) {
	if !c.kz() && !strings.EqualFold(c.space, l.root.space) {
		return nil, 0
	}
	for i, e := range b.rows {
		if c.hasTag(e.Name) && (e.Until == 0 || l.ns <= e.Until) {
			return e, i
		}
	}
	return nil, 0
}

// choiceRank: below gateway-config everything but properties is one choice.
func choiceRank(b *block, rank int) int {
	if b == configBlock {
		return min(rank, 1)
	}
	return rank
}

func (l *loader) names(rows []*Entry, kz bool) string {
	var out []string
	for _, e := range rows {
		if e.KZ() == kz && (e.Until == 0 || l.ns <= e.Until) && e.State != Refused {
			out = append(out, e.Name)
		}
	}
	return list(out)
}

func (l *loader) order(b *block) string {
	if b == configBlock {
		return "properties first, then any of " + l.names(b.rows[1:], false)
	}
	return l.names(b.rows, false)
}

func (l *loader) unknown(parent, c *node, b *block) {
	rule := cmp.Or(b.rule, "E-1")
	switch known, meant := l.names(b.rows, c.kz()), l.misspelled(b, c.tag()); {
	case c.kz() && resemblesDefaults(c.name):
		l.errorf(c.pos, rule, "%selement <%s> is not known; %s", l.inService(parent), c.tag(), kindRemedy)
	case c.kz() && homesOf(c.tag()) != "", c.space == l.root.space && homesOf(c.tag()) == "<service>":
		l.errorf(c.pos, rule, "%selement <%s> is not known inside <%s>; move it to %s", l.inService(parent), c.tag(), parent.tag(), homesOf(c.tag()))
	case c.kz() && known == "" && meant == "":
		l.errorf(c.pos, rule, "%selement <%s> is not known inside <%s>, which takes no kz: elements; remove it", l.inService(parent), c.tag(), parent.tag())
	case c.kz() && meant == "":
		l.errorf(c.pos, rule, "%selement <%s> is not known inside <%s>; expected one of: %s", l.inService(parent), c.tag(), parent.tag(), known)
	case !c.kz() && !strings.EqualFold(c.space, l.root.space):
		l.errorf(c.pos, rule, "%selement <%s> of namespace %q is not known inside <%s>; elements are of %q, ours of %q", l.inService(parent), c.name, shown(c.space), parent.tag(), l.root.space, KZNamespace)
	case !c.kz() && b.row("kz:"+c.name) != nil:
		l.errorf(c.pos, rule, "%selement <%s> is not known inside <%s>; it is a kzfast option: write <kz:%s> with xmlns:kz=%q", l.inService(parent), c.tag(), parent.tag(), c.name, KZNamespace)
	case !c.kz() && b == configBlock && slices.Contains(retiredBlocks, c.name):
		l.errorf(c.pos, "M-16", "element <%s> was removed in 4.x; 'kzfast migrate' converts it to today's form", c.tag())
	case meant != "":
		l.errorf(c.pos, rule, "%selement <%s> is not known inside <%s>; did you mean <%s>?", l.inService(parent), c.tag(), parent.tag(), meant)
	case known == "":
		l.errorf(c.pos, rule, "%selement <%s> is not known inside <%s>, which takes no elements; remove it", l.inService(parent), c.tag(), parent.tag())
	default:
		l.errorf(c.pos, rule, "%selement <%s> is not known inside <%s>; expected one of: %s", l.inService(parent), c.tag(), parent.tag(), known)
	}
	c.bad = true
}

// homesOf names the blocks that take an element; "" when there is none.
func homesOf(tag string) string {
	var homes, kinds []string
	for _, b := range blocks {
		if b.row(tag) == nil {
			continue
		}
		if b == poolPropertiesBlock {
			homes = append(homes, "the <properties> of a <"+poolTag+">")
		} else if kind, ok := strings.CutSuffix(b.name, " properties"); ok {
			kinds = append(kinds, kind)
		} else {
			homes = append(homes, "<"+b.name+">")
		}
	}
	if len(kinds) > 0 {
		homes = append(homes, "the <properties> of a service of type "+list(kinds))
	}
	return strings.Join(homes, " or ")
}

func (l *loader) tooMany(parent, c *node, e *Entry, before *node) {
	switch {
	case e.many != "" && e.many[0] == 'E' && e.many != "E-3":
		l.errorf(c.pos, e.many, "only one %s element is allowed (first one at %s); merge them", e.Name, before.pos.from(c.pos))
	case c.tag() != before.tag():
		l.errorf(c.pos, "E-3", "%s<%s> and <%s> inside <%s> are the same option (first one at %s); keep one", l.inService(parent), before.tag(), c.tag(), parent.tag(), before.pos.from(c.pos))
	case e.Type == Networks:
		l.errorf(c.pos, "E-3", "%s<%s> may stand only once inside <%s> (first one at %s); join the networks with commas", l.inService(parent), c.tag(), parent.tag(), before.pos.from(c.pos))
	default:
		l.errorf(c.pos, "E-3", "%s<%s> may appear only once inside <%s> (first one at %s); remove one", l.inService(parent), c.tag(), parent.tag(), before.pos.from(c.pos))
	}
}

func (l *loader) missing(parent *node, e *Entry) {
	switch {
	case e.in == serviceBlock && e.Name == "type":
		l.errorf(parent.pos, "X-5", "%s has no <type>; add one of: %s", l.service(parent), knownTypes())
	case e.in == serviceBlock && e.Name == "name" && l.ns.optionalName():
		// resolveName makes one up.
	case parent.name == "properties" && parent.parent != l.root:
		l.errorf(parent.pos, cmp.Or(e.rule, "E-3"), "%s: <%s> is required inside <%s>; add it", l.service(parent.parent), e.Name, parent.tag())
	default:
		l.errorf(parent.pos, "E-3", "%s<%s> needs a <%s>; add it", l.inService(parent), parent.tag(), e.Name)
	}
}

// strayText: containers hold elements only.
func (l *loader) strayText(n *node) {
	if n.text != "" && !n.bad {
		at := n.pos
		for _, p := range n.pieces {
			if strings.TrimSpace(p.text) != "" {
				if at = p.pos; !p.cdata {
					at = firstWord(p.pos, p.text)
				}
				break
			}
		}
		l.errorf(at, "E-1", "%s<%s> holds elements, but also the text %q; remove the text", l.inService(n), n.tag(), shown(collapse(n.text)))
	}
}

// checkChild checks a known child: its own block, or its value, then its state.
func (l *loader) checkChild(c *node, e *Entry) {
	if e.Type == Block {
		switch {
		case e.holds == serviceBlock:
			l.checkService(c)
		case e.holds != nil:
			l.checkBlock(c, e.holds)
		case e.in == moduleBlock:
			l.checkBlock(c, optionsBlock(c.parent))
		}
	} else {
		if len(c.children) > 0 {
			k := c.children[0]
			l.errorf(k.pos, "E-1", "%s<%s> holds a text, not elements such as <%s>; remove them", l.inService(c), c.tag(), k.tag())
			c.bad = true
		}
		if !c.bad {
			l.checkValue(c, e)
		}
	}
	l.checkState(c, e)
}

func (l *loader) checkState(c *node, e *Entry) {
	if e.Alias != "" {
		e = e.in.row(e.Alias)
	}
	if c.bad && e.State != Refused {
		return // its value is the greater fault
	}
	switch e.State {
	case Ignored:
		rule := "KZ-5"
		switch {
		case e.in == clusterBlock && e.Name == "mode":
			rule = "M-5"
		case e.in == serviceBlock && e.Name == "notify":
			rule = "E-9"
		}
		l.warnf(c.pos, rule, "%s<%s> is ignored: %s", l.inService(c), c.tag(), e.Note)
	case Refused:
		l.errorf(c.pos, "KZ-3", "%s<%s>: %s", l.inService(c), c.tag(), e.Note)
	}
}
