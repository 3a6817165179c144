//go:build linux

package operations

import (
	"encoding/binary"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// hostileReason is a formula, an escape sequence, a second log line and a tag.
const hostileReason = "=1+1 \x1b[2J\n\" code=1000 <b>"

func closePayload(code uint16, reason string) []byte {
	return append(binary.BigEndian.AppendUint16(nil, code), reason...)
}

// closesOnRequest is a backend that answers a message with a Close frame of 4008, and a Close frame with 1000.
func closesOnRequest(_ *http.Request, c *harness.WSConn) {
	first, _, err := c.RawFrame()
	switch {
	case err != nil:
	case first == 0x88:
		c.Reply(0x88, closePayload(1000, "an answer"))
	default:
		c.Reply(0x88, closePayload(4008, hostileReason))
		_, _, _ = c.RawFrame()
	}
}

func TestBothProxyTypesSayWhyAClientWasDisconnected(t *testing.T) {
	t.Parallel()
	for kind, scheme := range map[string]string{"proxy": "ws", "http.proxy": "http"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			backend, log := harness.WSBackend(t, r.Network+".201", closesOnRequest).Addr, filepath.Join(r.Dir, "access.log")
			m := r.Run(0, harness.Elements("kz:gateway", harness.Elements("kz:access.log", log, "kz:access.log.format", "json"))+
				harness.Svc("chat", kind, scheme, "/", harness.Elements("connect", scheme+"://"+backend+"/"), ""))

			c := m.Connect(t, "/")
			c.Says(t, "close me")
			if code := harness.CloseCode(c); code != 4008 {
				t.Fatalf("the client gets the code %d", code)
			}
			_ = c.Send(harness.OpClose, closePayload(1000, "an answer"))
			harness.CloseCode(c)
			c.Close()
			wantClosed(t, m, log, ending{"backend", 4008, hostileReason, backend})

			c = m.Connect(t, "/")
			_ = c.Send(harness.OpClose, closePayload(4001, ""))
			harness.CloseCode(c)
			c.Close()
			wantClosed(t, m, log, ending{"client", 4001, "", backend})

			table, _ := m.Operates("sessions", "--closed", "code=4008", "backend="+backend)
			if strings.Count(table, "\n") != 2 || strings.Contains(table, "\x1b") || !strings.Contains(table, "backend  4008  closed: =1+1") || !strings.HasSuffix(table, backend+"\n") {
				t.Errorf("the table is %q", table)
			}
			text, _ := m.Operates("sessions", "--closed", "--csv", "closedBy=backend")
			rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
			if err != nil || len(rows) != 2 || strings.Contains(text, "\x1b") || !strings.HasPrefix(rows[1][slices.Index(rows[0], "reason")], "'=1+1") {
				t.Errorf("the CSV is %q: %v", text, err)
			}
			if said, status := m.Operates("sessions", "code=4008"); status == 0 || !strings.Contains(said, "--closed") {
				t.Errorf("a filter by code for open sessions: status %d, %s", status, said)
			}
		})
	}
}

// An ending is the answer to why a client was disconnected, under the names of the access log.
type ending struct {
	ClosedBy    string
	CloseCode   int
	CloseReason string
	Backend     string
}

// wantClosed waits until the API and the access log each have exactly one session with the code of want, and checks it.
func wantClosed(t *testing.T, m *harness.Member, log string, want ending) {
	t.Helper()
	var list api.List[api.ClosedSession]
	var logged []ending
	harness.Holds(harness.Patience, func() bool {
		operatorOf(t, m).Request("GET sessions/closed?filter="+url.QueryEscape(fmt.Sprint("code=", want.CloseCode)), &list)
		text, _ := os.ReadFile(log)
		logged = nil
		for line := range strings.Lines(string(text)) {
			var e ending
			if json.Unmarshal([]byte(line), &e) == nil && e.CloseCode == want.CloseCode {
				logged = append(logged, e)
			}
		}
		return len(list.Items) > 0 && len(logged) > 0
	})
	if len(list.Items) != 1 || !slices.Equal(logged, []ending{want}) {
		t.Fatalf("the API has %+v, and the access log %+v; want %+v", list.Items, logged, want)
	}
	if c := list.Items[0]; (ending{c.ClosedBy, c.Code, c.Reason, c.Backend}) != want || c.Cause != "closed" {
		t.Errorf("the API has %+v, want %+v", c, want)
	}
}
