package resume

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// long turns each "+" into a word that looks random.
func long(text string) string {
	return strings.ReplaceAll(text, "+", "a1b2c3d4e5f6")
}

func TestReturnRepeatsAnyOneValue(t *testing.T) {
	type list = []string
	rule := &mode.Credentials{Any: true}
	for name, c := range map[string]struct {
		user, first, setCookie string
		admitted, refused      list
	}{
		"nothing": {setCookie: "sid=+", admitted: list{"", "Cookie: sid=bob+"}},
		"scripts rewrite their cookies": {
			first:    "Cookie: whatever=ann+; rl_session=1+; __hssc=1+; cart=1",
			admitted: list{"Cookie: whatever=ann+; rl_session=2+; __hssc=2+; cart=2", "Cookie: whatever=renewed+; rl_session=1+"},
			refused:  list{"", "Cookie: cart=1", "Cookie: whatever=bob+; rl_session=2+; cart=1", "Cookie: other=ann+", "?whatever=ann+"},
		},
		"no random cookie": {
			first: "Cookie: sid=1; lang=en; empty=", setCookie: "sid=2",
			admitted: list{"Cookie: sid=1; lang=en; more=1", "Cookie: sid=2; lang=en", "Cookie: sid=1; lang=de"}, refused: list{"", "Cookie: lang=en", "Cookie: sid=3", "Cookie: empty="},
		},
		"a short token":     {first: "Authorization: ann|Cookie: cart=1", admitted: list{"authorization: ann"}, refused: list{"Cookie: cart=1"}},
		"a short login":     {first: "Cookie: sid=+; lang=en", admitted: list{"Cookie: sid=+; lang=de"}, refused: list{"Cookie: lang=en"}},
		"a long preference": {first: "Cookie: sid=+; tz=America/Los_Angeles", refused: list{"Cookie: tz=America/Los_Angeles"}},
		"a shared cookie":   {first: "Authorization: ann|Cookie: consent=+", refused: list{"Cookie: consent=+"}},
		"a public API key":  {first: "Authorization: ann|X-Api-Key: +", refused: list{"X-Api-Key: +", "Authorization: bob|X-Api-Key: +"}},
		"a shared password": {
			first:    "Authorization: Basic +|Cookie: rl_session=1+; sid=ann+",
			admitted: list{"Authorization: Basic +|Cookie: rl_session=2+; sid=ann+"},
			refused:  list{"Authorization: Basic +|Cookie: sid=bob+", "Cookie: sid=ann+"},
		},
		"a balancer's cookie": {first: "Cookie: sid=+", setCookie: "SERVERID=+|flash=; Max-Age=0", refused: list{"Cookie: SERVERID=+", "Cookie: flash="}},
		"an MCP session":      {first: "Mcp-Session-Id: 1+", refused: list{"", "Mcp-Session-Id: 2+"}},
		"one with a token":    {first: "Mcp-Session-Id: 1+|X-Api-Key: ann", refused: list{"Mcp-Session-Id: 1+"}},
		"the gateway's sticky cookie": {
			first:   "Cookie: sid=+; route=kz1.0f1e2d3c4b5a69788796a5b4c3d2e1f0",
			refused: list{"Cookie: route=kz1.0f1e2d3c4b5a69788796a5b4c3d2e1f0"},
		},
		"a renewed login": {
			first: "X-Api-Key: 1|Cookie: a=1+", setCookie: "a=2+|b=3+|cart=1|c=deleted+; Max-Age=0",
			admitted: list{"X-Api-Key: 1|Cookie: a=2+"},
			refused:  list{"Cookie: a=2+", "X-Api-Key: 1|Cookie: b=3+", "X-Api-Key: 1|Cookie: cart=1", "X-Api-Key: 1|Cookie: c=deleted+"},
		},
		"a renamed login": {first: "Cookie: a=1+", setCookie: "a=; Max-Age=0|b=3+|cart=1", admitted: list{"Cookie: b=3+"}, refused: list{"", "Cookie: cart=1"}},
		"a realm":         {user: "ann", first: "Authorization: 1", admitted: list{"Authorization: 2"}},
	} {
		response := parseHeader("set-cookie:" + strings.ReplaceAll(long(c.setCookie), "|", "\nset-cookie:") + "\n")
		bound := Credentials{}.Append(headWith(t, long(c.first)), c.user, rule).WithResponse(response, rule)
		for want, returns := range map[bool]list{true: append(c.admitted, c.first), false: c.refused} {
			for _, text := range returns {
				if got := bound.areIn(headWith(t, long(text))); got != want {
					t.Errorf("%s: %q is admitted: %v, want %v", name, text, got, want)
				}
			}
		}
	}
}

func TestWhichValuesLookRandom(t *testing.T) {
	for want, values := range map[bool][]string{
		true: {"a1b2c3d4e5f6", "3f2b8c1e-9a4d-4e7b-b0c5-6d1f2a8e7c93", "s%3AxQ-kPz_mWtRb-HvLn.c2ln", "eyJhbGciOiJIUzI1NiJ9.e30.x", "MFRGG2LT4NBSW7Y3PO"},
		false: {
			"", "%", "a1b2c3", "1798601234567", "America/Los_Angeles", "backend-eu-west-1a", "2026-12-30T03:20:00Z",
			"necessary%2Cperformance%2Cadvertisement%2Canalytics", `{"functionalityStorage":true,"adPersonalization":false}`,
		},
	} {
		for _, value := range values {
			if looksRandom([]byte(value)) != want {
				t.Errorf("%q looks random: %v", value, !want)
			}
		}
	}
}

// A keyedStream is a byte stream with kz:client.credentials any, whose first request had the cookie sid=ann.
type keyedStream struct {
	*owner
	source          *source
	id, secret, key string
}

func beginKeyedStream(t *testing.T) *keyedStream {
	k := &keyedStream{owner: newOwner(t)}
	k.options.Credentials.Any = true
	src, v := k.beginStream(true, time.Time{})
	(&Terms{Credentials: Credentials{}.appendAny(headWith(t, "Cookie: sid=ann"))}).Apply(v.visitor)
	session, _ := http1.Find(v.fields, Header)
	key, _ := http1.Find(v.fields, keyHeader)
	fmt.Sscan(string(session), &k.id, &k.secret)
	k.source, k.key = src, string(key)
	return k
}

func (k *keyedStream) proof(counter int, command string) string {
	mac := hmac.New(sha256.New, []byte(k.key))
	fmt.Fprintf(mac, "%d %s", counter, command)
	return fmt.Sprintf("Kz-Proof: %d %.16x", counter, mac.Sum(nil))
}

// admits reports whether a request with the secret, that command and one more header line is authorized.
func (k *keyedStream) admits(command, line string) bool {
	head := headWith(k.t, "Kz-Session: "+k.secret+" "+command+"|"+line)
	head.RawQuery = []byte(Param + "=" + k.id)
	r := ParseRequest(head)
	if r.Intent == Acknowledge {
		return k.AuthorizeAck(&r, head) && k.Acknowledge(&r)
	}
	return Authorize(k.Find(r.ID), &r, head, "") == Resumed
}

func TestLoggedRequestsOfASigningClientAreUseless(t *testing.T) {
	k := beginKeyedStream(t)
	k.source.write("abc")
	if !k.admits("1", k.proof(1, "1")) {
		t.Fatal("a signed return without cookies is denied")
	}
	for round := range 2 {
		for _, c := range [][2]string{
			{"1", k.proof(1, "1")}, {"2", k.proof(9, "1")}, {"1", strings.Replace(k.proof(1, "1"), " 1 ", " 9 ", 1)}, {"1", k.proof(0, "1")},
			{"cancel", k.proof(0, "ack 1")}, {"ack 3", k.proof(0, "ack 1")}, {"1", "Kz-Proof: x"},
			{"1", "Cookie: sid=ann"}, {"cancel", "Cookie: sid=ann"}, {"ack 3", "Cookie: sid=ann"},
		} {
			if k.admits(c[0], c[1]) {
				t.Errorf("after %d upgrades, %q is admitted", round, c)
			}
		}
		k.upgradeStream(k.source)
	}
	if !k.admits("ack 1", k.proof(0, "ack 1")) || !k.admits("2", k.proof(2, "2")) || !k.admits("cancel", k.proof(0, "cancel")) {
		t.Error("the client is denied after an upgrade")
	}
	if k.wantNothingLeft(); len(k.signers) > 0 {
		t.Error("the key is left")
	}
}

func TestClientThatDoesNotSignRepeatsACookie(t *testing.T) {
	k := beginKeyedStream(t)
	for _, command := range []string{"0", "cancel", "ack 0"} {
		if k.admits(command, "Cookie: sid=bob") || !k.admits(command, "Cookie: sid=ann") {
			t.Errorf("%q does not depend on the cookie", command)
		}
	}
	if k.source.write(strings.Repeat("a", testWindow)); !k.source.isPaused {
		t.Fatal("the backend does not wait for an acknowledgement")
	}
	if k.admits("ack 1", "Cookie: sid=renewed"); k.source.isPaused {
		t.Error("the backend waits for a client whose acknowledgements are denied")
	}
}

func TestStrangerCannotEndAnAbsentMCPListener(t *testing.T) {
	o := newOwner(t)
	o.options.Credentials.Any = true
	src, v := o.beginStream(false, time.Time{})
	(&Terms{Reader: mcpListener, Credentials: Credentials{}.appendAny(headWith(t, "Authorization: ann"))}).Apply(v.visitor)
	src.write("data: 1\n\n")
	v.visitor.Disconnected()
	head := headWith(t, "Last-Event-ID: "+dispatched(v.body.String())[0].id)
	r := ParseRequest(head)
	s := o.Find(r.ID).(*Stream)
	if s.Refused(&r, Authorize(s, &r, head, "")); o.Find(r.ID) == nil {
		t.Error("the stream has ended")
	}
}
