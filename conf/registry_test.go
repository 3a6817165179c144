package conf

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestRegistryIsSound: every row has a parent that exists, a default of its
// own type, and a sentence where it is not served.
func TestRegistryIsSound(t *testing.T) {
	seen := make(map[string]bool)
	for _, e := range Registry() {
		id := e.Parent + "/" + e.Name
		if seen[id] {
			t.Errorf("%s stands twice", id)
		}
		seen[id] = true
		if e.Default != "" && e.Type != Text && e.Type != BindValue {
			if fault, _ := e.fault(e.Default); fault != "" {
				t.Errorf("%s: default %q: %s", id, e.Default, fault)
			}
		}
		if (e.State == Served) != (e.Note == "") {
			t.Errorf("%s: state %v with note %q", id, e.State, e.Note)
		}
		if e.Alias != "" && e.in.row(e.Alias) == nil {
			t.Errorf("%s: alias of %s, which is not there", id, e.Alias)
		}
		if e.Meaning == "" && e.Alias == "" && e.Parent != "service type" {
			t.Errorf("%s says nothing about itself", id)
		}
		if e.rule != "" && Rules()[e.rule] == "" || e.many != "" && Rules()[e.many] == "" {
			t.Errorf("%s: rule %q or %q is not in Rules", id, e.rule, e.many)
		}
		if e.KZ() && strings.HasPrefix(e.Name[len("kz:"):], "kz:") {
			t.Errorf("%s: prefix twice", id)
		}
	}
}

// A word that is added to a row needs a meaning of its own, and a label must not steer the gateway.
func TestEveryWordHasItsOwnMeaning(t *testing.T) {
	for _, e := range Registry() {
		if e.Type != Enum {
			continue
		}
		if e.meanings == nil && e.in.fields != nil && e.in.fields.byTag[e.Name] != nil {
			t.Errorf("<%s> of %s fills a field, but its words mean nothing; use oneOf", e.Name, e.Parent)
		}
		for i, meaning := range e.meanings {
			if first := slices.Index(e.meanings, meaning); first != i && meaning != (challenge{}) {
				t.Errorf("<%s> of %s: %s means the same as %s", e.Name, e.Parent, e.Values[i], e.Values[first])
			}
		}
	}
}

// Every service type of KAAZING Gateway (config.md §12) has a row and a policy.
func TestServiceTypes(t *testing.T) {
	want := map[string]State{
		"balancer": Served, "echo": Served, "proxy": Served, "directory": Served, "broadcast": Served,
		"http.proxy": Served, "amqp.proxy": Served, "http.redirect": Served,
		"management.jmx": Ignored, "management.snmp": Served, "update.check": Ignored, "turn.rest": Ignored,
		"turn.proxy": Ignored, "jms": Ignored, "jms.proxy": Ignored, "redis": Ignored, "kerberos5.proxy": Ignored,
		"session": Refused, "*-extension": Refused, "class:*": Refused,
	}
	got := make(map[string]State)
	for _, e := range Registry() {
		if e.Parent == "service type" {
			got[e.Name] = e.State
		}
	}
	for name, state := range want {
		if s, ok := got[name]; !ok || s != state {
			t.Errorf("type %s: %v, %v; want %v", name, s, ok, state)
		}
	}
}

// TestRowsAreRead: the value of each row that is served goes to a field, or code asks for it by name.
func TestRowsAreRead(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	for _, file := range files {
		if text, _ := os.ReadFile(file); !strings.HasSuffix(file, "_test.go") {
			source.Write(text)
		}
	}
	families := regexp.MustCompile(`^(options of module|authorization-constraint|connect-options of cluster)|\.(bind|transport)$`) // read all alike
	for _, b := range blocks {
		for _, e := range b.rows {
			if e.State != Served || e.Type == Block || e.Alias != "" || families.MatchString(b.name+" "+e.Name) {
				continue
			}
			filled := false
			if b.fields != nil {
				_, filled = b.fields.byTag[e.Name]
			}
			if !filled && strings.Count(source.String(), strconv.Quote(e.Name)) < 2 {
				t.Errorf("nothing reads <%s> of %s: give a field the tag `conf:%q`", e.Name, b.name, e.Name)
			}
		}
	}
}

// TestRegistryIsACopy: what a caller does to it stays with the caller.
func TestRegistryIsACopy(t *testing.T) {
	Registry()[0].Name = "x"
	if Registry()[0].Name == "x" {
		t.Error("Registry hands out its own table")
	}
}

// TestEveryOptionLoads writes each simple element of the option blocks with
// its default, or a fitting value, and loads it.
func TestEveryOptionLoads(t *testing.T) {
	sample := map[ValueType]string{
		Text: "x", Name: "x", Size: "1k", Rate: "1MB/s", Interval: "1 s", CSV: "HIGH", Switch: "enabled",
		Integer: "1", BindValue: "8001", Path: "x", URIValue: "tcp://h:1", Networks: "10.0.0.0/8,::1", PerPeriod: "10/s",
	}
	for _, e := range Registry() {
		if e.Parent != "accept-options" && e.Parent != "connect-options" || e.State == Refused {
			continue
		}
		value := sample[e.Type]
		if reverseOnly(e.in, e.canonical()) {
			continue // alone they have no effect: see reverse_test.go and testdata/*reverse*
		}
		if e.Name == "kz:connect.fingerprint" || e.Name == "kz:client.ca-file" {
			continue // without TLS they are errors: see protections_test.go
		}
		switch {
		case e.Type == Enum:
			value = e.Values[0]
		case e.Default != "":
			value = e.Default
		case e.canonical() == "ssl.protocols":
			value = "TLSv1.3"
		case e.Name == "kz:ssl.groups":
			value = "X25519"
		}
		body := `<service><name>p</name><accept>ws://h:1/</accept><connect>tcp://h:2</connect><type>proxy</type><` + e.Parent + `><` + e.Name + `>` + value + `</` + e.Name + `></` + e.Parent + `></service>`
		_, ds := Parse("m.xml", []byte(document(body)), Options{})
		if ds.Failed() {
			t.Errorf("%s %s %q:\n%s", e.Parent, e.Name, value, ds)
		}
		warned := strings.Contains(ds.String(), "KZ-5")
		if e.Alias == "" && warned != (e.State != Served) {
			t.Errorf("%s %s is %q but the warning is %v:\n%s", e.Parent, e.Name, e.Status(), warned, ds)
		}
	}
}
