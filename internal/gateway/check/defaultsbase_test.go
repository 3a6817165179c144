package check

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestDefaultsAreComparedWithTheVersionOfTheFile(t *testing.T) {
	t.Parallel()
	for attribute, base := range map[string]string{"": "1.3", `kz:defaults="1.3"`: "1.3", `kz:defaults="1.4"`: "1.4", `kz:defaults="1.5"`: "1.3"} {
		o := conf.Options{Defaults: conf.Defaults15, Text: []byte("<gateway-config " + attribute + "><service><name>echo</name><accept>ws://localhost:8000/</accept><type>echo</type></service></gateway-config>")}
		loaded, faults := conf.Load("m.xml", o)
		if loaded == nil {
			t.Fatal(faults)
		}
		var out strings.Builder
		reportDefaults(&out, "m.xml", loaded, o)
		got := out.String()
		if !strings.Contains(got, "from defaults "+base) || !strings.Contains(got, "<kz:drain.failure.threshold> is 3") || strings.Contains(got, "<kz:drain.mode>") != (base == "1.3") {
			t.Errorf("%q: want the changes since %s, got\n%s", attribute, base, got)
		}
	}
}
