//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckAndRunPointOutWhoGetsEventIDs(t *testing.T) {
	t.Parallel()
	const grace, option = "<kz:client.grace>30 s</kz:client.grace>", "<kz:client.event.ids>"
	s := newBareSite(t)
	for _, c := range []struct {
		attribute, properties string
		notes                 int
	}{
		{"", grace, 1}, {"", "", 0}, {`kz:defaults="1.4"`, grace, 0}, {"", grace + option + "all</kz:client.event.ids>", 0},
	} {
		s.write("site.xml", fmt.Sprintf(`<gateway-config %s><service><name>api</name><accept>%s/</accept><connect>%s/</connect>
<type>http.proxy</type><properties>%s</properties></service></gateway-config>`, c.attribute, s.front, s.backend, c.properties))
		var notes strings.Builder
		cmd := s.command("check", "site.xml")
		cmd.Stderr = &notes
		if out, err := cmd.Output(); err != nil || string(out) != "1 file(s): 0 error(s), 0 warning(s)\n" || strings.Count(notes.String(), option) != c.notes {
			t.Errorf("%+v: got %q and the notes %q, %v", c, out, &notes, err)
		}
	}
	for defaults, want := range map[string]bool{"": true, "1.4": false} {
		s := newBareSite(t, "KZFAST_DEFAULTS="+defaults)
		if _, log := s.start("", "run", "--behind", s.backend, "--front", s.front, "--grace", "30s"); strings.Contains(log, "--defaults 1.4") != want {
			t.Errorf("defaults %q: want a note: %v; the log is\n%s", defaults, want, log)
		}
	}
}
