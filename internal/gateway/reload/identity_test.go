package reload

import (
	"maps"
	"strings"
	"testing"
)

func TestServicesAreRecognizedInAnotherConfiguration(t *testing.T) {
	// Each service is "name accepts backends", with one letter for each URI.
	parse := func(config string) (list []Identity) {
		for s := range strings.SplitSeq(config, ",") {
			f := strings.Fields(s)
			list = append(list, Identity{Name: f[0], Accepts: strings.Split(f[1], ""), connects: strings.Split(f[2], "")})
		}
		return list
	}
	for _, c := range []struct {
		change, old, next string
		want              map[string]string
	}{
		{"renamed", "A a x", "B a x", map[string]string{"B": "A"}},
		{"renamed, with another backend", "A a x", "B a y", map[string]string{"B": "A"}},
		{"moved to another address", "A a x", "A b x", map[string]string{"A": "A"}},
		{"moved, and a new service has its address", "A a x", "B a y, A b x", map[string]string{"A": "A"}},
		{"names swapped", "A a x, B b y", "B a x, A b y", map[string]string{"A": "B", "B": "A"}},
		{"renamed, and a new service has its name", "A a x", "A b y, B a x", map[string]string{"B": "A"}},
		{"split", "A ab x", "B b x, A a x", map[string]string{"A": "A"}},
		{"merged", "A a x, B b x", "B ab x", map[string]string{"B": "B"}},
		{"replaced", "A a x", "B b x", map[string]string{}},
	} {
		if got := FormerNames(parse(c.old), parse(c.next)); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.change, got, c.want)
		}
	}
}
