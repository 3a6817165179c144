package conf

import (
	"maps"
	"strings"
)

// ParseDefines reads -D words the way a shell would split them: blanks
// separate words, single or double quotes keep blanks together. Words that are
// not of the form -Dname=value (or -Dname, an empty value) are skipped.
func ParseDefines(text string) map[string]string {
	defs := make(map[string]string)
	for _, w := range words(text) {
		if !strings.HasPrefix(w, "-D") {
			continue
		}
		name, value, _ := strings.Cut(w[len("-D"):], "=")
		if name != "" {
			defs[name] = value
		}
	}
	return defs
}

func words(text string) []string {
	var out []string
	var word strings.Builder
	var quote rune
	inWord := false
	for _, r := range text {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			quote, inWord = r, true
		case r == ' ' || r == '\t' || r == '\n' || r == '\r':
			if inWord {
				out = append(out, word.String())
				word.Reset()
				inWord = false
			}
		default:
			word.WriteRune(r)
			inWord = true
		}
	}
	if inWord {
		out = append(out, word.String())
	}
	return out
}

// defines merges GatewayOpts and Define.
func (o *Options) defines() map[string]string {
	defs := ParseDefines(o.GatewayOpts)
	maps.Copy(defs, o.Define)
	return defs
}
