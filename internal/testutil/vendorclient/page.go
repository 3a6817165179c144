package vendorclient

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// A Page is KAAZING Gateway's Command Center, connected to one member. What would open an
// alert box there fails the test.
type Page struct {
	t    testing.TB
	c    *Conn
	id   int
	Told map[string]*SNMPMessage // the last notification of each kind
}

// pageTime is how long an answer, or a notification, may take.
const pageTime = time.Minute

// mib is above the names of all objects.
const mib = "1.3.6.1.4.1.29197."

// NewPage takes over a connection to a management service.
func NewPage(t testing.TB, c *Conn) *Page {
	return &Page{t: t, c: c, Told: make(map[string]*SNMPMessage)}
}

// Hear waits for a notification of a kind, such as 3.5.
func (p *Page) Hear(kind string) *SNMPMessage {
	p.t.Helper()
	p.next(kind)
	return p.Told[kind]
}

// next is the next message that is no notification, or nil once there is one of a kind.
func (p *Page) next(kind string) *SNMPMessage {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), pageTime)
	defer cancel()
	for {
		m, err := p.c.Receive(ctx)
		if err != nil {
			p.t.Fatalf("waiting for %s: %v", kind, err)
		}
		s, err := DecodeSNMP(m.Data)
		if err != nil || m.Text {
			p.t.Fatalf("the page opens an alert box: %v", err)
		}
		if s.Kind != SNMPTrap {
			return s
		}
		if len(s.Names) < 3 || s.Names[0] != "1.3.6.1.2.1.1.3.0" || s.Names[1] != "1.3.6.1.6.3.1.1.4.1.0" {
			p.t.Fatalf("a notification has the objects %v", s.Names)
		}
		told := strings.TrimPrefix(s.Values[s.Names[1]].(string), mib)
		if p.Told[told] = s; told == kind {
			return nil
		}
	}
}

// Ask gives the values by their names below enterprise. value is that of an [SNMPSet].
func (p *Page) Ask(kind byte, value int, names ...string) map[string]any {
	p.t.Helper()
	full := make([]string, len(names))
	for i, name := range names {
		full[i] = mib + name
	}
	p.id++
	if err := p.c.Send(Binary(EncodeSNMP(kind, p.id, value, full...))); err != nil {
		p.t.Fatal(err)
	}
	m := p.next("an answer")
	if m.ID != p.id || m.Status != 0 {
		p.t.Fatalf("%v: %+v", names, m)
	}
	values := make(map[string]any)
	for name, v := range m.Values {
		values[strings.TrimPrefix(name, mib)] = v
	}
	return values
}

// Get asks for objects of which none may be missing.
func (p *Page) Get(names ...string) map[string]any {
	p.t.Helper()
	values := p.Ask(SNMPGet, 0, names...)
	for _, name := range names {
		if values[name] == nil {
			p.t.Errorf("%s is missing", name)
		}
	}
	return values
}

// Managed tells by the instance of each member where it is managed.
func (p *Page) Managed() map[string][]string {
	p.t.Helper()
	return decoded[map[string][]string](p.t, p.Get("2.1.12.1")["2.1.12.1"])
}

func decoded[T any](t testing.TB, v any) (out T) {
	t.Helper()
	text, _ := v.(string)
	if err := json.Unmarshal([]byte(text), &out); err != nil {
		t.Errorf("%v: %v", v, err)
	}
	return out
}

// known are the objects of the configuration; the page complains of any other
// (management.md §2.2).
var known = regexp.MustCompile(`^1\.(1\.[1-4]\.0|2\.1\.0|3\.[1-4]\.0|3\.5\.1\.([1-9]|10)\.1\.\d+|4\.1\.([1-9]|1[0-3])\.1\.\d+|5\.[12]\.0|6\.[1-3]\.0)$`)

// LogIn reads what the page reads when it has connected, in its order (management.md
// §2.4). pid is that of the member's process.
func (p *Page) LogIn(pid int) {
	p.t.Helper()
	t := p.t
	state := p.Get("2.1.2.1", "2.1.6.1", "2.1.7.1", "2.1.8.1", "2.1.10.1", "2.1.11.1", "2.1.12.1", "1.1.1.0")
	if process, host, _ := strings.Cut(state["2.1.2.1"].(string), "@"); process != fmt.Sprint(pid) || host == "" {
		t.Errorf("id %v", state["2.1.2.1"])
	}
	if members := decoded[map[string]any](t, state["2.1.10.1"]); !slices.Contains(slices.Collect(maps.Keys(members)), state["2.1.8.1"].(string)) {
		t.Errorf("%v is not among the members %v", state["2.1.8.1"], members)
	}
	if err := p.c.Send(Binary(EncodeSNMP(SNMPSubscribe, 0, 0))); err != nil {
		t.Fatal(err)
	}
	p.Get("2.2.0", "2.3.0", "3.2.0", "3.3.0", "4.2.0", "4.3.0", "5.30.0", "5.32.0", "5.34.0", "6.3.0", "6.5.0", "6.7.0", "7.3.0", "7.5.0", "7.7.0", "5.40.0", "5.42.0", "5.44.0")
	services := make(map[string]bool) // those that the page expects to have figures
	configuration := p.Ask(SNMPSubtree, 0, "1")
	for name, v := range configuration {
		if !known.MatchString(name) {
			t.Errorf("the page opens an alert box: the configuration has %s", name)
		}
		if index, ok := strings.CutPrefix(name, "1.4.1.1.1."); ok && !strings.HasPrefix(v.(string), "management.") {
			services[index] = true
		}
	}
	for _, name := range []string{"1.1.1.0", "1.1.2.0", "1.1.3.0", "1.1.4.0", "1.2.1.0", "1.5.1.0"} {
		if configuration[name] == nil {
			t.Errorf("the configuration lacks %s", name)
		}
	}
	p.Get("2.1.2.1", "2.1.6.1", "2.1.7.1", "2.1.8.1", "2.1.9.1", "2.1.10.1", "2.1.11.1", "2.1.12.1", "2.1.13.1")
	p.Get("5.1.0", "5.31.0")
	p.Get("6.2.0", "6.4.0")
	p.Get("7.2.0", "7.4.0")
	p.Get("5.41.0")
	rows := p.Ask(SNMPSubtree, 0, "3.1.1.1", "3.1.25.1")
	if len(rows) != 2*len(services) {
		t.Errorf("services %v have %d values", services, len(rows))
	}
	for index := range services {
		if rows["3.1.1.1."+index] == nil || len(decoded[[]any](t, rows["3.1.25.1."+index])) != 21 {
			t.Errorf("service %s: %v", index, rows)
		}
		p.Ask(SNMPSet, 1, "3.1.23.1."+index)
	}
	p.Ask(SNMPSubtree, 0, "4.1.1.1", "4.1.2.1", "4.1.7.1", "4.1.8.1", "4.1.9.1", "4.1.10.1", "4.1.11.1", "4.1.12.1", "4.1.13.1", "4.1.14.1")
}

// CloseNext hears of a client that comes, finds it in the table, and closes its session.
func (p *Page) CloseNext() {
	p.t.Helper()
	opened := decoded[struct{ ServiceID, SessionID int }](p.t, p.Hear("3.5").Values[mib+"3.5"])
	row := fmt.Sprintf(".1.%d.%d", opened.ServiceID, opened.SessionID)
	p.Get("4.1.2"+row, "4.1.9"+row, "4.1.10"+row, "4.1.12"+row, "4.1.14"+row)
	p.Ask(SNMPSet, 0, "4.1.7"+row)
	if told := p.Hear("3.6").Values; told[mib+"4.1.7"+row] != 0 {
		p.t.Errorf("told that another session ended: %v", told)
	}
}

// HearSummaries waits until the page was told of everything that it draws, which it wants often.
func (p *Page) HearSummaries() {
	p.t.Helper()
	p.Ask(SNMPSet, 500, "2.3.0", "3.3.0", "5.32.0", "5.42.0", "6.5.0", "7.5.0")
	for _, kind := range []string{"2.4", "3.4", "5.33", "5.43", "6.6", "7.6"} {
		if p.Told[kind] == nil {
			p.Hear(kind)
		}
	}
}
