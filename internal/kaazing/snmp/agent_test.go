package snmp

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

const root = "1.3.6.1.4.1.29197."

// ask puts a question to the agent as the page does. Names are below enterprise.
func ask(t *testing.T, a *agent, kind byte, value int, names ...string) *vendorclient.SNMPMessage {
	t.Helper()
	for i := range names {
		names[i] = root + names[i]
	}
	r, err := parse(vendorclient.EncodeSNMP(kind, 200, value, names...))
	if err != nil {
		t.Fatal(err)
	}
	m, err := vendorclient.DecodeSNMP(a.answer(r, api.Operator{Name: "ann"}))
	if err != nil {
		t.Fatalf("%v: %v", names, err)
	}
	if m.ID != 200 || m.Kind != vendorclient.SNMPResponse {
		t.Fatalf("%v: answered by %+v", names, m)
	}
	return m
}

func TestGet(t *testing.T) {
	a := newAgent(member(3).options())
	for name, want := range map[string]any{
		"1.1.1.0": "testCluster", "1.1.2.0": "tcp://10.0.0.4:5942", "1.3.1.0": "JCEKS",
		"1.3.5.1.4.1.1":  "Application Basic",
		"1.3.5.1.10.1.1": `[{"options":{"file":"jaas-config.xml"},"success":"","type":"file"},{"options":{},"success":"","type":"ldap"}]`,
		"1.4.1.2.1.3":    "\xc9cho/1", "1.4.1.3.1.3": "\xc9cho", "1.4.1.7.1.3": nil,
		"1.4.1.5.1.3":  `{"binds":{"tcp":"10.0.0.4:8000"},"ws.inactivity.timeout":"30"}`,
		"1.4.1.9.1.3":  `[{"allow-origin":"http://a"},{"allow-origin":"http://b"}]`,
		"1.4.1.11.1.2": `["ADMINISTRATOR"]`, "1.4.1.12.1.2": "demo",
		"2.1.2.1": "42@one", "2.1.3.1": 3, "2.1.4.1": 7, "2.1.8.1": "00112233445566aa", "2.1.9.1": `[3,7,8,0,""]`,
		"2.1.10.1": `{"00112233445566aa":{"ws://all.example:8000/echo":["ws://one.example:8000/echo"]},"00112233445566bb":{"ws://all.example:8000/echo":["ws://two.example:8000/echo"]}}`,
		"2.1.11.1": `{"ws://all.example:8000/echo":["ws://one.example:8000/echo","ws://two.example:8000/echo"]}`,
		"2.1.12.1": `{"00112233445566aa":["ws://one.example:8000/snmp"],"00112233445566bb":["wss://two.example:8000/snmp"]}`,
		"2.3.0":    5000, "5.34.0": 500,
		"3.1.2.1.3": 1, "3.1.2.1.4": 0, "3.1.6.1.3": 3, "3.1.9.1.3": 8, "3.1.24.1.3": `{"1":"joe","2":"joe","3":"joe"}`,
		"3.1.2.1.2": nil, "9.1.0": nil, // a management service has no row, and 9 does not exist
		"4.1.10.1.3.2": "/10.0.0.7", "4.1.11.1.3.2": `{"joe":"user"}`, "4.1.12.1.3.2": "wsn", "4.1.7.1.3.2": 1, "4.1.7.1.3.9": nil,
	} {
		if got := ask(t, a, vendorclient.SNMPGet, 0, name).Values[root+name]; got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

// TestSingle has the page not take leave of a gateway that has no cluster.
func TestSingle(t *testing.T) {
	f := member(0)
	f.name, f.others, f.targets, f.settings, f.self.Instance = "", nil, nil, nil, ""
	a := newAgent(f.options())
	m := ask(t, a, vendorclient.SNMPGet, 0, "2.1.8.1", "2.1.10.1", "2.1.12.1", "1.1.2.0")
	key, _ := m.Values[root+"2.1.8.1"].(string)
	if len(key) != 16 || m.Values[root+"2.1.10.1"] != `{"`+key+`":null}` || m.Values[root+"2.1.12.1"] != "" || m.Values[root+"1.1.2.0"] != "" {
		t.Errorf("got %v", m.Values)
	}
}

func TestSubtree(t *testing.T) {
	a := newAgent(member(3).options())
	m := ask(t, a, vendorclient.SNMPSubtree, 0, "4.1.1.1", "4.1.7.1", "6.9")
	want := []string{"4.1.1.1.3.1", "4.1.7.1.3.1", "6.9", "4.1.1.1.3.2", "4.1.1.1.3.3", "4.1.7.1.3.2", "4.1.7.1.3.3"}
	for i := range want {
		want[i] = root + want[i]
	}
	if !slices.Equal(m.Names, want) {
		t.Errorf("got %v", m.Names)
	}
}

// TestWalk reads the whole tree by GETNEXT and by GETBULK: both give the same, in order.
func TestWalk(t *testing.T) {
	a := newAgent(member(2).options())
	var names []string
	for at := oid(enterprise); ; {
		r := request{kind: getNext, id: element{2, 1, 1}, bindings: []binding{{name: at}}}
		m, err := vendorclient.DecodeSNMP(a.answer(&r, api.Operator{}))
		if err != nil {
			t.Fatal(err)
		}
		if m.Names[0] == at.String() {
			break
		}
		next := a.next(at).name
		if slices.Compare(at, next) >= 0 {
			t.Fatalf("%v comes after %v", next, at)
		}
		names, at = append(names, m.Names[0]), next
	}
	r := request{kind: getBulk, id: element{2, 1, 1}, second: 10000, bindings: []binding{{name: enterprise}}}
	m, err := vendorclient.DecodeSNMP(a.answer(&r, api.Operator{}))
	if err != nil || len(names) < 150 || !slices.Equal(m.Names[:len(m.Names)-1], names) {
		t.Errorf("%d and %d objects, %v", len(names), len(m.Names), err)
	}
}

// TestManySessions has the answer bounded, with the sessions that opened last.
func TestManySessions(t *testing.T) {
	a := newAgent(member(15000).options())
	m := ask(t, a, vendorclient.SNMPSubtree, 0, "4.1.1.1", "4.1.2.1", "4.1.7.1", "4.1.8.1", "4.1.9.1", "4.1.10.1", "4.1.11.1", "4.1.12.1", "4.1.13.1", "4.1.14.1")
	if len(m.Names) != 10*maxShown || m.Values[root+"4.1.1.1.3.15000"] != 15000 || m.Values[root+"4.1.1.1.3.14000"] != nil {
		t.Errorf("%d values", len(m.Names))
	}
}

func TestSet(t *testing.T) {
	f := member(3)
	a := newAgent(f.options())
	for _, c := range []struct {
		name          string
		value, status int
		change        string
	}{
		{"4.1.7.1.3.300", 0, 0, "ann DELETE /api/v1/sessions/self/300"},
		{"4.1.7.1.3.300", 1, wrongValue, ""},
		{"3.1.2.1.3", 2, 0, "ann POST /api/v1/services/%C3%89cho%2F1/stop"},
		{"3.1.2.1.3", 3, 0, "ann POST /api/v1/services/%C3%89cho%2F1/start"},
		{"3.1.2.1.3", 4, 0, "ann POST /api/v1/services/%C3%89cho%2F1/restart"},
		{"3.1.2.1.3", 5, wrongValue, ""},
		{"3.1.2.1.9", 2, notWritable, ""},
		{"3.1.23.1.9", 1, notWritable, ""}, // anything that is remembered would fill the memory
		{"3.1.23.1.3", 1, 0, ""},
		{"4.1.8.1.3.1", 1, 0, ""},
		{"2.1.14.1", 0, 0, ""},
		{"2.3.0", 1000, 0, ""},
		{"2.3.0", 1, wrongValue, ""},
		{"2.1.3.1", 1, notWritable, ""},
	} {
		f.changes = nil
		m := ask(t, a, vendorclient.SNMPSet, c.value, c.name)
		if m.Status != c.status || strings.Join(f.changes, ",") != c.change || m.Values[root+c.name] != c.value {
			t.Errorf("%s = %d: status %d, %v, %v", c.name, c.value, m.Status, f.changes, m.Values)
		}
	}
	if m := ask(t, a, vendorclient.SNMPGet, 0, "2.3.0", "3.1.23.1.3"); m.Values[root+"2.3.0"] != 1000 || m.Values[root+"3.1.23.1.3"] != 1 {
		t.Errorf("after the changes: %v", m.Values)
	}
	for err, status := range map[error]int{&api.Problem{Status: 403}: authorizationError, errors.New("gone"): genErr} {
		f.err = err
		if m := ask(t, a, vendorclient.SNMPSet, 0, "4.1.7.1.3.1"); m.Status != status {
			t.Errorf("%v: status %d", err, m.Status)
		}
	}
}

// heard is what the page hears at one beat, in short.
func heard(t *testing.T, a *agent) (list []string) {
	t.Helper()
	all := a.notify()
	if all == nil {
		return nil
	}
	for _, m := range all.Messages {
		n, err := vendorclient.DecodeSNMP(m.Payload)
		if err != nil {
			t.Fatal(err)
		}
		text := strings.TrimPrefix(n.Values["1.3.6.1.6.3.1.1.4.1.0"].(string), root)
		for _, name := range n.Names[2:] {
			text += fmt.Sprintf(" %s=%v", strings.TrimPrefix(name, root), n.Values[name])
		}
		list = append(list, text)
	}
	return list
}

// kinds are the notifications without their data.
func kinds(list []string) (all []string) {
	for _, s := range list {
		kind, _, _ := strings.Cut(s, " ")
		all = append(all, kind)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func TestNotifications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := member(2)
		a := newAgent(f.options())
		a.switched[3] = true
		a.begin()
		if got := kinds(heard(t, a)); !slices.Equal(got, []string{"2.4", "3.4", "4.4", "5.33", "5.43", "6.6", "7.6"}) {
			t.Errorf("first: %v", got)
		}
		time.Sleep(time.Second)
		if got := heard(t, a); got != nil {
			t.Errorf("nothing has happened: %v", got)
		}
		f.sessions = f.sessions[1:]
		f.open(9, "")
		f.others[0].State = api.Failed
		f.others = append(f.others, api.Member{ID: "c", Instance: "cc", Management: []string{"ws://c/snmp", "wss://c/snmp"}})
		f.targets[0].Targets = f.targets[0].Targets[:1]
		time.Sleep(time.Second)
		got := heard(t, a)
		want := []string{
			"2.5 2.6.0=join 2.1.8.1=cc", "2.5 2.6.0=leave 2.1.8.1=00112233445566bb", "2.8 2.9.0=add 2.1.8.1=cc 2.10.0=ws://c/snmp\nwss://c/snmp",
			"2.11 2.12.0=update 2.13.0=ws://all.example:8000/echo 2.14.0=ws://one.example:8000/echo",
			`3.5 3.5={"createTime":` + fmt.Sprint(millis(f.sessions[1].Opened)) + `,"localAddress":"","remoteAddress":"/10.0.0.7","serviceId":3,"sessionDirection":"ACCEPT","sessionId":9,"sessionTypeName":"wsn"}`,
			"3.6 3.1.6.1.3=2 4.1.7.1.3.1=0",
		}
		if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			t.Errorf("got %s", strings.Join(got, "\n"))
		}
		if k := kinds(got[len(want):]); !slices.Equal(k, []string{"5.33", "5.43", "6.6", "7.6"}) {
			t.Errorf("every two seconds: %v", k)
		}
	})
}

// The page asks for the row of a session as soon as it is told of it.
func TestAnnouncedSessionIsInTheTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := member(2)
		a := newAgent(f.options())
		a.switched[3] = true
		a.begin()
		heard(t, a)
		time.Sleep(fresh / 2)
		ask(t, a, vendorclient.SNMPGet, 0, "4.1.2.1.3.1")
		f.open(9, "")
		time.Sleep(fresh / 2)
		if got := kinds(heard(t, a)); !slices.Contains(got, "3.5") {
			t.Fatalf("the session is not announced: %v", got)
		}
		const name = "4.1.13.1.3.9"
		if got := ask(t, a, vendorclient.SNMPGet, 0, name).Values[root+name]; got != "ACCEPT" {
			t.Errorf("its direction is %v", got)
		}
	})
}

// TestStorm has the events of a second bounded, with the number of those that are missing.
func TestStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := member(1)
		a := newAgent(f.options())
		a.switched[3] = true
		a.begin()
		heard(t, a)
		for i := range uint32(1500) {
			f.open(10+i, "")
		}
		time.Sleep(time.Second)
		got := heard(t, a)
		opened := 0
		for _, s := range got {
			if strings.HasPrefix(s, "3.5 ") {
				opened++
			}
		}
		if last := got[opened]; opened != maxEvents || !strings.HasPrefix(last, "2.4 ") || !strings.HasSuffix(last, " 3.7.0=500") {
			t.Errorf("%d events, then %s", opened, last)
		}
	})
}
