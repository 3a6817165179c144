package conf

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

// A value that stands only in the text of the reference would have to be repeated in code.
func TestDefaultsAreValuesOfTheirRows(t *testing.T) {
	for _, e := range Registry() {
		if _, ok := e.parse(e.exception.value); e.exception.value != "" && !ok {
			t.Errorf("<%s> of %s: the second default %q is no %s", e.Name, e.Parent, e.exception.value, e.Type)
		}
		first, _, _ := strings.Cut(strings.ReplaceAll(e.Unset, ";", ","), ",")
		if _, ok := e.parse(first); ok && e.Type != CSV && first != "" && isDigit(rune(first[0])) {
			t.Errorf("<%s> of %s: %q is only described; make it the row's default", e.Name, e.Parent, e.Unset)
		}
	}
}

func TestZeroSelectsTheDefault(t *testing.T) {
	for _, b := range blocks {
		for _, e := range b.rows {
			if !e.zeroDefaults || b.fields.byTag[e.Name] == nil {
				continue
			}
			got := reflect.New(b.fields.defaults.Type())
			settingsOf(b, &node{children: []*node{{entry: e, text: "0"}}}).fill(got.Interface())
			if got.Elem().FieldByIndex(b.fields.byTag[e.Name][0].index).IsZero() || !reflect.DeepEqual(got.Elem().Interface(), b.fields.defaults.Interface()) {
				t.Errorf("<%s> 0 in %s gives %+v", e.Name, b.name, got.Elem())
			}
		}
	}
}

func TestWrittenValueReplacesBothDefaults(t *testing.T) {
	for text, want := range map[string][4]time.Duration{
		"": {time.Second, 0, 5 * time.Second, 0},
		element("kz:drain.linger", "0") + element("kz:handshake.timeout", "0"): {time.Second, 0, 5 * time.Second, 0},
		element("kz:drain.linger", "3") + element("kz:handshake.timeout", "7"): {3 * time.Second, 3 * time.Second, 7 * time.Second, 7 * time.Second},
	} {
		g := mustParse(t, "a.xml", element("kz:gateway", text)).Gateway
		if got := [4]time.Duration{g.DrainLinger, g.DrainLingerAlone, g.HandshakeTimeout, g.FirstByteTimeout}; got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

// Node closes an idle connection after 5 s, and a POST that it has not read then fails.
func TestIdleBackendConnectionsCloseBeforeNodeClosesThem(t *testing.T) {
	s := mustParse(t, "a.xml", proxyWith("http.proxy", "http", "", "")).Services[0]
	if kept := s.ConnectOptions.KeepaliveTimeout; kept >= 5*time.Second {
		t.Errorf("idle connections are kept for %v", kept)
	}
}
