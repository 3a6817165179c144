package migrate

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

var parameter = regexp.MustCompile(`parameter (\$\{[^{}]+\}) has no value`)

// firstAssumed begins the values that parameters without one are given: numbers that are good as hosts
// and as ports, and that no configuration has.
const firstAssumed = 61501

// assume gives values to parameters that have none, and reports whether there were new ones.
func (d *draft) assume(found conf.Diagnostics) bool {
	before := len(d.missing)
	for _, f := range found {
		m := parameter.FindStringSubmatch(f.Text)
		if f.Rule != "D-1" || m == nil || slices.Contains(d.missing, m[1]) {
			continue
		}
		d.o.Define[strings.Trim(m[1], "${}")] = strconv.Itoa(firstAssumed + len(d.missing))
		d.missing = append(d.missing, m[1])
		d.notes = append(d.notes, note{Broken, offset(d.text, f.Pos), m[1] + " has no value here", "start kzfast with the old gateway's -D options, GATEWAY_OPTS or environment"})
	}
	return len(d.missing) > before
}

// assumed reports whether a host is the value of a parameter that has none.
func assumed(host string) bool {
	n, err := strconv.Atoi(host)
	return err == nil && n >= firstAssumed
}

// asWritten puts the names of parameters in the place of values that were assumed.
func (d *draft) asWritten(text string) string {
	for i, name := range d.missing {
		text = strings.ReplaceAll(text, strconv.Itoa(firstAssumed+i), name)
	}
	return text
}
