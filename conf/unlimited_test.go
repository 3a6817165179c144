package conf

import (
	"strings"
	"testing"
)

func TestBodyLimitTakesLargeSizes(t *testing.T) {
	site := func(limit string) string {
		return serviceOf("http.proxy", "http://a/", "http://b/", blockWith("accept-options", "kz:request.body.max="+limit))
	}
	for text, want := range map[string]int64{"10M": 10 << 20, "2G": 2 << 30, "2.5 GB": 5 << 29, "5000g": 5000 << 30} {
		if got := mustParse(t, "a.xml", site(text)).Services[0].AcceptOptions.BodyMax; got != want {
			t.Errorf("%s is read as %d, want %d", text, got, want)
		}
	}
	for _, text := range []string{"on", "-1", "99999999999G"} {
		if _, found := parseIn(t.TempDir(), "a.xml", site(text), ""); !strings.Contains(found.String(), "2G, unlimited") {
			t.Errorf("%s: got %q", text, found)
		}
	}
}

func TestWordsTurnLimitsOff(t *testing.T) {
	model := func(value string) string {
		options := blockWith("properties", "kz:response.timeout="+value, "kz:connect.maximum="+value, "kz:connect.rate="+value) +
			blockWith("accept-options", "kz:request.body.max="+value)
		return positions.ReplaceAllString(dump(parseWith(t, KaazingFile, serviceOf("http.proxy", "http://a/", "http://b/", options)).Services), "")
	}
	for _, word := range []string{"off", "Unlimited", "none", "disabled"} {
		if got, want := model(word), model("0"); got != want {
			t.Errorf("%s gives\n%s\nand 0 gives\n%s", word, got, want)
		}
	}
}
