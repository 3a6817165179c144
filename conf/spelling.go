package conf

import (
	"regexp"
	"slices"
	"strings"
)

// yes and no are the accepted spellings of on and off.
var (
	yes = []string{"enabled", "on", "true", "yes"}
	no  = []string{"disabled", "off", "false", "no"}
)

// canonicalWord returns the canonical spelling of a value: in the option's own case, and enabled for on or true.
func (e *Entry) canonicalWord(text string) string {
	words := e.Values
	switch e.Type {
	case Switch:
		words = []string{"enabled", "disabled"}
	case Enum:
	default:
		return e.spellKeywords(text)
	}
	low := strings.ToLower(text)
	for _, w := range words {
		for _, same := range [][]string{{strings.ToLower(w)}, yes, no} {
			if slices.Contains(same, strings.ToLower(w)) && slices.Contains(same, low) {
				return w
			}
		}
	}
	return text
}

// grouped matches a leading 1.500 or 1,500,000, which means thousands in some locales and a fraction in others.
var grouped = regexp.MustCompile(`^[1-9]\d{0,2}(?:[.,\s'’_]\d{3})+(?:\D|$)`)

var (
	separator = regexp.MustCompile(`(\d)[.,\s'’_](\d)`)
	fraction  = regexp.MustCompile(`^(\d+)[.,](\d*?)0*(\D|$)`)
)

// interpretations returns the valid values that may be meant by a number in a local notation, such as 1,5 min or
// 10.000.
func (e *Entry) interpretations(text string) (candidates []string) {
	if grouped.MatchString(text) {
		plain := text
		for separator.MatchString(plain) {
			plain = separator.ReplaceAllString(plain, "$1$2")
		}
		candidates = append(candidates, plain)
	}
	if m := fraction.FindStringSubmatch(text); m != nil {
		number := strings.TrimSuffix(m[1]+"."+m[2], ".")
		candidates = append(candidates, number+m[3]+text[len(m[0]):])
	}
	return slices.DeleteFunc(candidates, func(c string) bool {
		_, ok := e.parse(c)
		return !ok
	})
}
