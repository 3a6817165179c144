package demo

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A view is what one member's log says of its cluster.
type view struct {
	public  string // URI of the balancer
	members int
	targets []string // behind the public URI
}

// membersLine matches the line for a member that has joined or left, and the number of members afterwards.
var membersLine = regexp.MustCompile(`\bCluster member .* members=(\d+)`)

// read takes one line of the log.
func (v *view) read(line string) {
	if m := membersLine.FindStringSubmatch(line); m != nil {
		v.members, _ = strconv.Atoi(m[1]) // The pattern admits only digits.
	}
	if _, rest, ok := strings.Cut(line, "balance URI: "+v.public+" "); ok {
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
