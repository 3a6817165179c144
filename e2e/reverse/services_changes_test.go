//go:build linux

package reverse

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// A reload that changes what goes through tunnels foresees whom it closes, closes nobody else, and counts them.
func TestReverseChangedByReload(t *testing.T) { harness.BothWays(t, testReverseChangedByReload) }

func testReverseChangedByReload(t *testing.T) {
	const a, b = 2, 3 // clients of two names
	for _, tt := range []struct {
		name        string
		inside      bool
		old, new    string // in the service of b, or with all in both
		all         bool
		code, count int
	}{
		{name: "outer name", old: "office/b", new: "office/c"},
		{name: "outer key", old: "<kz:reverse>", new: "<kz:reverse.key>new.key</kz:reverse.key><kz:reverse>", code: 1012, count: b},
		{name: "outer place", old: "/tunnel", new: "/other", all: true, code: 1012, count: a + b},
		{name: "inner service", inside: true, old: "<name>", new: "<name>new "},
		{name: "inner name", inside: true, old: "office/b", new: "office/c", code: 1001, count: b},
		{name: "inner place", inside: true, old: "/tunnel", new: "/other", all: true, code: 1012, count: a + b},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			g := perimeter.NewGatehouse(t)
			g.File("new.key", keyLine("0a"))
			outer := func(x string) string { return g.Outside("proxy", "ws://{ip}:{port}/"+x, "ws://office/"+x) }
			inner := func(x string) string { return g.Inside("echo", "ws://office/"+x, "") }
			g.Open(outer("a")+outer("b"), inner("a")+inner("b"))
			var clients []*harness.WSConn
			for _, x := range strings.Repeat("b", b) + strings.Repeat("a", a) {
				c := g.Outer.Connect(t, "/"+string(x))
				if err := c.Echo("before"); err != nil {
					t.Fatal(err)
				}
				clients = append(clients, c)
			}

			m, service := g.Outer, outer
			if tt.inside {
				m, service = g.Inner, inner
			}
			xml := service("a") + strings.ReplaceAll(service("b"), tt.old, tt.new)
			if tt.all {
				xml = strings.ReplaceAll(service("a")+service("b"), tt.old, tt.new)
			}
			g.Configure(m, perimeter.LoopsOf(2)+xml)
			foreseen, count := m.Command("reload", "--dry-run"), 0
			for _, row := range regexp.MustCompile(`(\d+) +(10\d\d)  `).FindAllStringSubmatch(foreseen, -1) {
				if count += int(harness.Atoi(t, row[1])); row[2] != harness.Itoa(tt.code) {
					count = -1
				}
			}
			if count != tt.count {
				t.Errorf("want %d closed with %d, foreseen:\n%s", tt.count, tt.code, foreseen)
			}
			want := strings.Replace(", "+harness.Itoa(tt.count)+" closed", " 0 ", " none ", 1)
			if said := m.Command("reload"); !strings.Contains(said, want) {
				t.Errorf("%s; want %q", said, want)
			}
			for i, c := range clients {
				if i >= tt.count {
					if err := c.Echo("after"); err != nil {
						t.Errorf("client %d: %v", i, err)
					}
				} else if code, err := c.Ends(); code != tt.code {
					t.Errorf("client %d: close code %d, %v; want %d", i, code, err, tt.code)
				}
			}
		})
	}
}
