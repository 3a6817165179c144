package conf

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/util/secrets"
)

// A Setting is one value of the file as it is in effect, for people to read.
type Setting struct {
	Path  string // by tags and names: service echo/accept-options/ws.inactivity.timeout
	Value string // parameters are expanded, secrets are hidden
	Line  int
	File  string // that it stands in; "" for the configuration's own
	// PerHost values differ between the members of a cluster by their nature.
	PerHost bool
}

// hostTags are the elements that name a member's own host or place.
var hostTags = func() map[string]bool {
	tags := map[string]bool{"connector.server.address": true} // of management.jmx, whose properties have no rows
	for _, b := range blocks {
		for _, e := range b.rows {
			tags[e.Name] = tags[e.Name] || e.Type == BindValue || e.ofHost
		}
	}
	return tags
}()

// A leaf is an element with a value, and where it stands.
type leaf struct {
	*node
	path string
}

// leavesBelow lists those below n.
func leavesBelow(list []leaf, n *node, path string) []leaf {
	seen := make(map[string]int)
	for _, c := range n.children {
		at := strings.TrimPrefix(path+"/"+c.tag(), "/")
		if name, ok := c.value("name"); ok && len(c.children) > 1 {
			at += " " + name
		} else if seen[c.tag()]++; seen[c.tag()] > 1 {
			at += fmt.Sprintf(" %d", seen[c.tag()])
		}
		if len(c.children) > 0 {
			list = leavesBelow(list, c, at)
			continue
		}
		if c.tag() == "name" && n.parent != nil && n.parent.parent == nil && len(n.children) > 1 {
			continue // it is in the path
		}
		list = append(list, leaf{c, at})
	}
	return list
}

// settings are the values of the file. They are listed when all that uses them has been read.
func (l *loader) settings() (list []Setting) {
	hidden := l.secretParameters()
	list = slices.Grow(list, len(l.leaves))
	for _, v := range l.leaves {
		s := Setting{Path: v.path, Value: secrets.Hide(v.text), Line: v.pos.Line, File: v.pos.File}
		if value, ok := l.overridingValue(v, hidden); ok {
			s.Value = value
		}
		if l.isSecret(v, hidden) {
			s.Value = secrets.Hidden
			// kz:client.credentials has only names. It stays hidden, since members compare settings with those of 1.9.0.
			if v.text != "" && v.tag() != "kz:client.credentials" && len(references(rawText(v.node))) == 0 {
				l.cfg.Secrets = append(l.cfg.Secrets, v.pos)
			}
		}
		if at := strings.LastIndexByte(v.text, '@'); v.tag() == "kz:reverse.proxy" && at >= 0 {
			s.Value = "http://" + secrets.Hidden + v.text[at:] // whatever the password has
			if len(references(rawText(v.node))) == 0 && !l.isSecret(v, hidden) {
				l.cfg.Secrets = append(l.cfg.Secrets, v.pos)
			}
		}
		if s.File == l.file {
			s.File = ""
		}
		s.PerHost = hostTags[v.tag()] || strings.HasPrefix(v.path, "properties/")
		list = append(list, s)
	}
	return list
}

// overridingValue returns the value in effect, without secrets, if v is the value of a property that -D overrides, or
// that is empty and thus comes from the environment.
func (l *loader) overridingValue(v leaf, hidden map[string]bool) (value string, ok bool) {
	if v.tag() != "value" || !strings.HasPrefix(v.path, "properties/") {
		return "", false
	}
	name := unwrap(rawText(v.parent.one("name")))
	define := l.params.defines[name]
	if slices.ContainsFunc(references(define), func(part string) bool { return hidden[part] || secretName.MatchString(part) }) {
		return secrets.Hidden, true
	}
	return secrets.Hide(l.cfg.Properties[name]), define != "" || l.params.imported[name]
}

var secretName = regexp.MustCompile(`(?i)passw|passphrase|pwd|secret|credential|token|private|(api|access).?key|` + ClusterKeyVariable)

// isSecret reports whether nobody may see the value. A secret is known by its own name, by that of
// its property, or by what it is made of.
func (l *loader) isSecret(v leaf, parameters map[string]bool) bool {
	if v.entry != nil && v.entry.Type == Path {
		return false
	}
	if v.tag() == "value" {
		if property, ok := v.parent.value("name"); ok && (parameters[property] || secretName.MatchString(property)) {
			return true
		}
	}
	byTag, known := l.secretTags[v.tag()]
	if !known {
		byTag = secretName.MatchString(v.tag())
		l.secretTags[v.tag()] = byTag
	}
	return byTag || setsSecretHeader(v.node) || slices.ContainsFunc(references(rawText(v.node)), func(name string) bool { return parameters[name] })
}

// secretParameters are those that are called like secrets, and those that something secret is
// made of: a password of the configuration or of a user file, or the login in a URL.
func (l *loader) secretParameters() map[string]bool {
	found := make(map[string]bool)
	var add func(names []string)
	add = func(names []string) {
		for _, name := range names {
			if found[name] || l.params.builtin[name] != "" {
				continue
			}
			found[name] = true
			add(references(l.params.defines[name]))
			add(references(l.params.file[name]))
		}
	}
	add(l.passwords)
	for _, v := range l.leaves {
		text := rawText(v.node)
		names := references(text)
		if len(names) == 0 {
			continue
		}
		for _, name := range names {
			if secretName.MatchString(name) {
				add([]string{name})
			}
		}
		if l.isSecret(v, nil) {
			add(names)
		}
		for _, part := range secrets.In(text) {
			add(references(part))
		}
	}
	return found
}

// references lists the parameters in a text.
func references(text string) (names []string) {
	for {
		_, after, found := strings.Cut(text, "$")
		if !found {
			return names
		}
		if name, _, ok := reference(after); ok {
			names = append(names, name)
			if bare, _, hasDefault := strings.Cut(name, defaultMark); hasDefault {
				names = append(names, strings.TrimSpace(bare))
			}
		}
		text = after
	}
}

// withoutSecrets hides in findings what [loader.settings] hides.
func (l *loader) withoutSecrets(found Diagnostics) Diagnostics {
	var replace []string
	if l.root != nil && l.params != nil && len(found) > 0 {
		if l.leaves == nil { // a fault has ended the reading early
			l.leaves = leavesBelow(nil, l.root, "")
		}
		hidden := l.secretParameters()
		for _, v := range l.leaves {
			if len(v.text) >= minSecret && l.isSecret(v, hidden) {
				replace = append(replace, v.text, secrets.Hidden, shown(v.text), secrets.Hidden)
			}
		}
	}
	hide := strings.NewReplacer(replace...)
	for i := range found {
		found[i].Text = secrets.Hide(hide.Replace(found[i].Text))
	}
	return found
}

// minSecret is how long a value must be to be looked for in messages. Shorter ones would be found
// in their words.
const minSecret = 4

// Hash is the same for members whose configurations differ in nothing but their hosts.
func (c *Config) Hash() string { return c.hash }

func hashOf(settings []Setting) string {
	lines := make([]string, 0, len(settings))
	for _, s := range settings {
		if !s.PerHost {
			lines = append(lines, s.Path+"="+s.Value)
		}
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:8])
}
