package conf

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// defaultsByKind has, for each shape of service, the options whose values differ between the kinds of file, with the
// values of a kzfast file and of a KAAZING file.
var defaultsByKind = map[string]struct{ kind, accept, connect, properties, kzfast, kaazing string }{
	"echo": {"echo", "ws://a/", "", "", "ws.maximum.message.size=32M", "ws.maximum.message.size=128k"},
	"files": {
		"directory", "http://a/", "", "directory=./x",
		"welcome-file=index.html kz:dot.paths=configuration kz:kaazing.conventions=off",
		"welcome-file=none kz:dot.paths=web-root kz:kaazing.conventions=on",
	},
	"site": {
		"http.proxy", "http://a/", "http://b.test/", "",
		"kz:connect.host=public use-forwarded=inject kz:forwarded.header=remove kz:connect.policy=round-robin kz:kaazing.conventions=off",
		"kz:connect.host=back-end use-forwarded=ignore kz:forwarded.header=send kz:connect.policy=in-order kz:kaazing.conventions=on",
	},
	"WebSocket": {
		"proxy", "ws://a/", "ws://b/", "",
		"ws.maximum.message.size=32M kz:connect.request=client kz:connect.host=public",
		"ws.maximum.message.size=128k kz:connect.request=own kz:connect.host=back-end",
	},
	"redirect":  {"http.redirect", "http://a/", "", "location=/x", "", ""},
	"broadcast": {"broadcast", "ws://a/", "tcp://b:1", "", "", ""},
	"TCP":       {"proxy", "tcp://a:1", "tcp://b:1", "", "", ""},
}

// The kind of a file only chooses values: with one kind's values written out, the other kind gives the same services.
func TestKindsDifferOnlyInTheListedOptions(t *testing.T) {
	for name, tt := range defaultsByKind {
		model := func(k Kind, written string) string {
			options := make(map[*block][]string)
			for option := range strings.FieldsSeq(tt.properties + " " + written) {
				var in *block // nil for the properties
				for _, b := range []*block{acceptBlock, connectBlock} {
					if tag, _, _ := strings.Cut(option, "="); b.row(tag) != nil {
						in = b
					}
				}
				options[in] = append(options[in], option)
			}
			blocks := blockWith("properties", options[nil]...) + blockWith("accept-options", options[acceptBlock]...)
			if tt.connect != "" {
				blocks += blockWith("connect-options", options[connectBlock]...)
			}
			body := serviceOf(tt.kind, tt.accept, tt.connect, blocks)
			return positions.ReplaceAllString(dump(parseWith(t, k, body).Services), "")
		}
		if got, want := model(KaazingFile, tt.kzfast), model(KzfastFile, ""); got != want {
			t.Errorf("%s: a KAAZING file with %q gives\n%s\nand a kzfast file\n%s", name, tt.kzfast, got, want)
		}
		if got, want := model(KzfastFile, tt.kaazing), model(KaazingFile, ""); got != want {
			t.Errorf("%s: a kzfast file with %q gives\n%s\nand a KAAZING file\n%s", name, tt.kaazing, got, want)
		}
	}
}

func TestKindsDifferInOneOptionOfTheProcess(t *testing.T) {
	body := serviceOf("echo", "ws://a/", "", "")
	own, original := parseWith(t, KzfastFile, body).Gateway, parseWith(t, KaazingFile, body).Gateway
	if own.LogTimestamps != ForceOn || original.LogTimestamps != 0 {
		t.Errorf("kz:log.timestamps is %v in a kzfast file and %v in a KAAZING file", own.LogTimestamps, original.LogTimestamps)
	}
	if original.LogTimestamps = own.LogTimestamps; dump(own) != dump(original) {
		t.Errorf("a kzfast file gives\n%s\nand a KAAZING file\n%s", dump(own), dump(original))
	}
}

func TestKaazingFilesKeepTenSettings(t *testing.T) {
	kept := make(map[string]bool)
	for _, e := range Registry() {
		if e.original != nil {
			kept[e.canonical()] = true
		}
	}
	want := []string{
		"kz:connect.host", "kz:connect.policy", "kz:connect.request", "kz:dot.paths", "kz:forwarded.header",
		"kz:kaazing.conventions", "kz:log.timestamps", "use-forwarded", "welcome-file", "ws.maximum.message.size",
	}
	if got := slices.Sorted(maps.Keys(kept)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSafeDefaultsHoldInBothKinds(t *testing.T) {
	body := serviceOf("directory", "http://a/", "", blockWith("properties", "directory=x")) +
		serviceOf("http.redirect", "http://a/r", "", blockWith("properties", "location=/x")) +
		serviceOf("proxy", "ws://a/p", "ws://b/", blockWith("properties", "kz:client.grace=30s")) +
		serviceOf("http.proxy", "http://a/h", "http://b/", blockWith("properties", "kz:client.grace=30s", "kz:connect.cookie=route"))
	for _, k := range []Kind{KzfastFile, KaazingFile} {
		got := make(map[string]string)
		for _, s := range parseWith(t, k, body).DefaultSettings() {
			got[s.Path] = s.Value
		}
		for path, want := range map[string]string{
			"kz:gateway/kz:drain.mode":                                "finish",
			"kz:gateway/kz:drain.failure.threshold":                   "3",
			"kz:gateway/kz:silence.timeout":                           "8 s",
			"kz:gateway/kz:proxy.heartbeat":                           "enabled",
			"kz:gateway/kz:host.fallback":                             "off",
			"service directory/properties/kz:dotfiles":                "hide",
			"service directory/properties/kz:range":                   "on",
			"service directory/properties/kz:revalidate":              "html",
			"service directory/accept-options/kz:compression":         "on",
			"service http.redirect/properties/status-code":            "302",
			"service proxy/properties/kz:control.frames":              "forward",
			"service proxy/properties/kz:client.silence":              "4 s",
			"service proxy/properties/kz:client.credentials":          "any",
			"service proxy/accept-options/kz:ws.compression":          "back-end",
			"service http.proxy/properties/kz:client.event.ids":       "accept",
			"service http.proxy/properties/kz:connect.drain.sessions": "keep",
		} {
			if got[path] != want {
				t.Errorf("%s: %s is %q, want %q", k, path, got[path], want)
			}
		}
	}
}

func TestServiceDefaultsWinOverConditionalDefaults(t *testing.T) {
	inherited := element("service-defaults", blockWith("accept-options", "ws.maximum.message.size=1k")+blockWith("connect-options", "kz:connect.host=back-end"))
	s := parseWith(t, KzfastFile, inherited+serviceOf("proxy", "ws://a/", "ws://b/", "")).Services[0]
	if s.AcceptOptions.MaximumMessageSize != 1024 || s.ConnectOptions.PublicHost {
		t.Errorf("got size %d and public host %v", s.AcceptOptions.MaximumMessageSize, s.ConnectOptions.PublicHost)
	}
}

// Stored files may have the options that chose an old behavior, with either value.
func TestRetiredOptionsLoadWithAWarning(t *testing.T) {
	site := func(properties ...string) string {
		return serviceOf("http.proxy", "http://a/", "http://b/", blockWith("properties", properties...))
	}
	for option, body := range map[string]string{
		"kz:connect.resend":      site("kz:connect.resend=repeatedly") + serviceOf("proxy", "ws://a/p", "ws://b/", blockWith("properties", "kz:connect.resend=once")),
		"kz:handover.websockets": site("kz:handover=resume", "kz:handover.websockets=separate"),
		"kz:forwarded.keep":      site("kz:forwarded.keep=private"),
		"kz:validators":          serviceOf("directory", "http://a/", "", blockWith("properties", "directory=x", "kz:validators=lenient")),
		"kz:idle.connections":    site() + blockWith("kz:gateway", "kz:idle.connections=limited"),
	} {
		c, ds := Parse("m.xml", []byte(document(body)), Options{Kind: KzfastFile})
		if c == nil || !strings.Contains(ds.String(), "<"+option+">") {
			t.Errorf("%s: got %q, want a warning that names it", option, ds)
		}
	}
}
