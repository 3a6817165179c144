package rulestest

import (
	"strings"
	"testing"
)

// A backend such as code-server prefers Forwarded to X-Forwarded-Host, and misreads a quoted host.
func TestForwardedHeaderIsSentOrRemovedOnEveryPath(t *testing.T) {
	t.Parallel()
	for _, m := range socketModes {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			c := newPoolCell(t, m, false)
			c.start()
			for _, value := range []string{"remove", "send"} {
				c.reload(c.service(element("use-forwarded", "inject") + element("kz:forwarded.header", value)))
				for _, sent := range []string{"Accept: */*", "Forwarded: for=" + forgedFor} {
					for kind, seen := range map[string]string{
						"handshake": c.socket("/", sent).response().Header.Get("Seen"),
						"request":   c.request("/", sent).response().Header.Get("Seen"),
					} {
						want := value == "send"
						if strings.Contains(seen, "Forwarded:[") != want || !strings.Contains(seen, "X-Forwarded-For:["+loopback+"]") {
							t.Errorf("%s: a %s with %q arrives with %s", value, kind, sent, seen)
						}
					}
				}
			}
		})
	}
}
