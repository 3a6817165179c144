package demo

import (
	"slices"
	"strconv"
	"strings"
)

// A view is what one member's log says of its cluster. The lines are those
// operators grep for (management.md §1).
type view struct {
	public  string // URI of the balancer
	members int
	targets []string // behind the public URI
}

// read takes one line of the log.
func (v *view) read(line string) {
	line = strings.TrimSpace(line)
	if rest, ok := strings.CutPrefix(line, "Members ["); ok {
		n, _, _ := strings.Cut(rest, "]")
		if members, err := strconv.Atoi(n); err == nil {
			v.members = members
		}
		return
	}
	line = strings.TrimSpace(strings.TrimPrefix(line, "INFO"))
	if line == "Current shared balancer map:" {
		v.targets = nil
	}
	if rest, ok := strings.CutPrefix(line, "balance URI: "+v.public+" "); ok {
		_, list, _ := strings.Cut(rest, "[")
		list, _, _ = strings.Cut(list, "]")
		v.targets = strings.Split(list, ", ")
	}
}

// sees reports whether the member knows exactly these, and balances to all.
func (v *view) sees(alive []*place) bool {
	isMissing := func(p *place) bool { return !slices.Contains(v.targets, p.URI()) }
	return v.members == len(alive) && !slices.ContainsFunc(alive, isMissing)
}
