package conf

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// Bounds of the expansion of one parameter.
const (
	maxNesting       = 16
	maxExpandedBytes = 64 << 10
	maxTextBytes     = 4 << 20 // of one element
	maxTotalBytes    = 64 << 20
)

// parameters answers ${name} (§3): -D words, then the properties block, then
// the built-in names, then environment variables. Values are expanded in turn, once, and
// remembered; those of the environment are taken as they are.
type parameters struct {
	defines  map[string]string
	file     map[string]string // text of the properties block, unexpanded
	builtin  map[string]string
	environ  func(name string) string // nil: none
	expanded map[string]string
	failed   map[string]error
	told     map[string]bool // cycles that were reported: once is enough
	stack    []string
	imported map[string]bool // names whose values came from the environment
}

func newParameters(defines, file map[string]string, hostname string) *parameters {
	if hostname == "" {
		hostname, _ = os.Hostname()
	}
	return &parameters{
		defines:  defines,
		file:     file,
		builtin:  map[string]string{"hostname": hostname},
		environ:  os.Getenv,
		expanded: make(map[string]string),
		failed:   make(map[string]error),
		told:     make(map[string]bool),
		imported: make(map[string]bool),
	}
}

// A paramError says why a parameter has no text, and which rule that breaks:
// D-1 when it has no value, D-2 when it cannot be expanded at all.
type paramError struct{ rule, text string }

func (e *paramError) Error() string { return e.text }

// expand replaces every ${name} of s. On faults the text of the bad parameter
// stays as it was; all faults are given, each name once.
func (p *parameters) expand(s string) (string, []error) {
	if !strings.Contains(s, "${") {
		return s, nil
	}
	var out strings.Builder
	var errs []error
	for s != "" {
		i := strings.IndexByte(s, '$')
		if i < 0 {
			out.WriteString(s)
			break
		}
		out.WriteString(s[:i])
		s = s[i:]
		dollars := len(s) - len(strings.TrimLeft(s, "$"))
		name, length, ok := reference(s[dollars:])
		switch {
		case !ok:
			out.WriteString(s[:dollars])
			s = s[dollars:]
			continue
		case dollars > 1: // one $ too many: the escape
			out.WriteString(s[1 : dollars+length])
		default:
			v, err := p.valueOf(name)
			if err != nil {
				errs = addError(errs, err)
				v = s[:dollars+length]
			}
			out.WriteString(bracketed(out.String(), v, s[dollars+length:]))
		}
		s = s[dollars+length:]
		if out.Len() > maxTextBytes {
			return out.String(), addError(errs, &paramError{"D-2", "the text expands to more than 4 MB; shorten the properties it uses"})
		}
	}
	return out.String(), errs
}

// bracketed puts an IPv6 address into brackets where a URI or a port needs them: whoever writes
// tcp://${POD_IP}:5942 need not know what network he will have.
func bracketed(before, v, after string) string {
	if a, err := netip.ParseAddr(v); err != nil || !a.Is6() {
		return v
	}
	port := len(after) > 1 && after[0] == ':' && (after[1] == '$' || '0' <= after[1] && after[1] <= '9')
	if strings.HasSuffix(before, "://") || port && strings.TrimSpace(before) == "" {
		return "[" + v + "]"
	}
	return v
}

func addError(errs []error, err error) []error {
	if slices.ContainsFunc(errs, func(e error) bool { return e.Error() == err.Error() }) {
		return errs
	}
	return append(errs, err)
}

// defaultMark separates a name from its default, as in the shell.
const defaultMark = ":-"

// reference reads {name} at the front of s: any characters but braces. A default may have braces in pairs.
func reference(s string) (name string, length int, ok bool) {
	if !strings.HasPrefix(s, "{") {
		return "", 0, false
	}
	end := 0
	for depth := 1; depth > 0; {
		i := strings.IndexAny(s[end+1:], "{}")
		if i < 0 {
			return "", 0, false
		}
		end += 1 + i
		switch {
		case s[end] == '}':
			depth--
		case depth < maxNesting && strings.Contains(s[:end], defaultMark):
			depth++
		default:
			return "", 0, false
		}
	}
	return strings.TrimSpace(s[1:end]), end + 1, end > 1
}

// valueOf returns the text for what stands between the braces: name, or name:-default. A parameter
// whose own name contains the mark comes first, because KAAZING Gateway allows such names.
func (p *parameters) valueOf(inner string) (string, error) {
	name, fallback, ok := strings.Cut(inner, defaultMark)
	name = strings.TrimSpace(name)
	switch {
	case !ok || name == "" || p.isSet(inner):
		return p.lookup(inner)
	case p.isSet(name):
		return p.lookup(name)
	}
	v, errs := p.expand(strings.TrimSpace(fallback))
	if len(errs) > 0 {
		return "", errs[0]
	}
	return v, nil
}

// isSet reports whether a parameter has a value that is not empty.
func (p *parameters) isSet(name string) bool {
	return cmp.Or(p.defines[name], p.file[name], p.builtin[name]) != "" || p.environ != nil && p.environ(name) != ""
}

func (p *parameters) lookup(name string) (string, error) {
	if v, ok := p.expanded[name]; ok {
		return v, nil
	}
	if err, ok := p.failed[name]; ok {
		return "", err
	}
	raw := cmp.Or(p.defines[name], p.file[name], p.builtin[name])
	if raw == "" && p.environ != nil {
		if v := p.environ(name); v != "" {
			p.imported[name] = true
			return v, nil
		}
	}
	if raw == "" {
		return "", &paramError{"D-1", fmt.Sprintf("parameter ${%s} has no value: set it with -D %[1]s=..., in the properties block, or as an environment variable", shown(name))}
	}
	v, err := p.expandValue(name, raw)
	if err != nil {
		p.failed[name] = err
		return "", err
	}
	p.expanded[name] = v
	return v, nil
}

func (p *parameters) expandValue(name, raw string) (string, error) {
	if i := slices.Index(p.stack, name); i >= 0 {
		cycle := append(slices.Clone(p.stack[i:]), name)
		return "", &paramError{"D-2", "the values of these parameters refer to each other: " + shown(strings.Join(cycle, " -> ")) + "; give one of them a plain value"}
	}
	if len(p.stack) >= maxNesting {
		return "", &paramError{"D-2", fmt.Sprintf("parameter ${%s} nests deeper than %d levels; write its value out", shown(p.stack[0]), maxNesting)}
	}
	p.stack = append(p.stack, name)
	v, errs := p.expand(raw)
	p.stack = p.stack[:len(p.stack)-1]
	if len(errs) > 0 {
		return "", errs[0]
	}
	if len(v) > maxExpandedBytes {
		return "", &paramError{"D-2", fmt.Sprintf("parameter ${%s} expands to more than %d bytes; shorten the values it is made of", shown(name), maxExpandedBytes)}
	}
	return v, nil
}

// Predefined entities are decoded once more in CDATA: KAAZING Gateway wrote
// expanded text back and parsed it again, and files depend on it (§3).
var cdataEntities = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">", "&quot;", `"`, "&apos;", "'")

// substitute fills the text of every element and checks attribute values.
// A text with a bad parameter marks its element bad.
func (l *loader) substitute(n *node) {
	var text strings.Builder
	isBody := n.tag() == inlineBody // whose line breaks and entities are for the client
	for _, pc := range n.pieces {
		s, ok := l.expandAt(pc.text, pc.pos, n)
		n.bad = n.bad || !ok
		if pc.cdata && !isBody {
			s = cdataEntities.Replace(s)
		}
		text.WriteString(s)
	}
	if n.text = unwrap(text.String()); isBody {
		n.text = strings.TrimSpace(text.String())
	}
	for _, a := range n.attrs {
		l.expandAt(a.Value, n.pos, n)
	}
	for _, c := range n.children {
		l.substitute(c)
	}
}

func (l *loader) expandAt(text string, at Pos, n *node) (string, bool) {
	s, errs := l.params.expand(text)
	l.expandedBytes += len(s)
	if l.expandedBytes > maxTotalBytes {
		errs = []error{&paramError{"D-2", "the properties of the file expand to more than 64 MB in all; shorten them"}}
		s = ""
	}
	for _, err := range errs {
		rule := err.(*paramError).rule
		if rule == "D-2" {
			if l.params.told[err.Error()] {
				continue
			}
			l.params.told[err.Error()] = true
		}
		l.errorf(textPos(text, at), rule, "%s<%s>: %s", l.inService(n), n.tag(), err)
	}
	return s, len(errs) == 0
}

// textPos moves a position from the start of a text to its first ${.
func textPos(text string, at Pos) Pos {
	return at.behind([]byte(text[:max(strings.Index(text, "${"), 0)]))
}
