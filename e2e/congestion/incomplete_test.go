//go:build linux

package congestion

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A delivery that the gateway cuts gives neither end a success code, and shows in a metric and in the access log.
func TestIncompleteDeliveryIsReported(t *testing.T) {
	t.Parallel()
	runSideBySide(t, map[string]func(*testing.T){
		"backend stops reading":       backendStopsReading,
		"backend never answers Close": backendNeverAnswersClose,
		"slow consumer":               slowConsumerIsCut,
		"clean close":                 cleanCloseIsComplete,
	})
}

func backendStopsReading(t *testing.T) {
	m, client, backend := connectPlain(t, "proxy")
	go client.Write(messagesAndClose(100, 4000))
	wantNoSuccess(t, "client", client)
	wantIncomplete(t, m, true)
	wantNoSuccess(t, "backend", backend)
}

// The messages and the Close frame fit into the backend's socket buffer, so only the client can be told.
func backendNeverAnswersClose(t *testing.T) {
	m, client, _ := connectPlain(t, "proxy")
	client.Write(messagesAndClose(10, 400))
	wantNoSuccess(t, "client", client)
	wantIncomplete(t, m, true)
}

func slowConsumerIsCut(t *testing.T) {
	m, client, backend := connectPlain(t, "broadcast", "kz:maximum.pending.bytes", "256k")
	backend.SetWriteDeadline(harness.Deadline())
	for range 400 {
		backend.Reply(0x80|harness.OpBinary, make([]byte, 10_000))
	}
	wantIncomplete(t, m, true)
	if n := sumOf(m, "gateway_slow_consumers_closed_total", ""); n != 1 {
		t.Errorf("%v slow consumers were closed, want 1", n)
	}
	wantNoSuccess(t, "client", client)
}

func cleanCloseIsComplete(t *testing.T) {
	const messages, size = 100, 4000
	m, client, backend := connectPlain(t, "proxy")
	go client.Write(messagesAndClose(messages, size))
	if n, code := readToClose(t, backend); n != messages*size || code != 1000 {
		t.Errorf(integrity.Marker+"the backend got %d bytes and close code %d, want %d and 1000", n, code, messages*size)
	}
	backend.Reply(0x80|harness.OpClose, binary.BigEndian.AppendUint16(nil, 1000))
	if _, code := readToClose(t, client); code != 1000 {
		t.Errorf("the client got close code %d, want 1000", code)
	}
	client.Close()
	backend.Close()
	wantIncomplete(t, m, false)
}

// connectPlain returns both ends of a connection through a service. They read and answer nothing on their own.
func connectPlain(t *testing.T, kind string, properties ...string) (m *harness.Member, client, backend *harness.WSConn) {
	r := harness.NewRig(t, 1)
	uri, accepted := startPlainBackend(r)
	v := service{name: "plain", kind: kind, accept: "ws://{ip}:{port}/", connect: uri, properties: properties}
	m = r.Run(0, v.String()+gatewaySettings("kz:access.log", accessLogOf(r.Fleet), "kz:ws.close.timeout", "3 s", "kz:send.timeout", "5 s"))
	return m, m.Connect(t, "/"), harness.Await(t, accepted)
}

func accessLogOf(f *harness.Fleet) string { return filepath.Join(f.Dir, "access.log") }

func wantNoSuccess(t *testing.T, name string, c *harness.WSConn) {
	t.Helper()
	if _, code := readToClose(t, c); code == 1000 || code == 1001 || code == 1005 {
		t.Errorf(integrity.Marker+"the %s got close code %d, although the delivery was cut", name, code)
	}
}

// wantIncomplete waits for the end of the member's only session, and checks the access log and the metric.
func wantIncomplete(t *testing.T, m *harness.Member, want bool) {
	t.Helper()
	var log []byte
	harness.Eventually(t, harness.Patience, func() bool {
		log, _ = os.ReadFile(accessLogOf(m.F))
		return bytes.Contains(log, []byte("msg=session")) && bytes.HasSuffix(log, []byte("\n"))
	}, "the access log has no line for the session")
	if got := bytes.Contains(log, []byte("delivery=incomplete")); got != want {
		t.Errorf("delivery=incomplete in the access log: got %t, want %t:\n%s", got, want, log)
	}
	const metric = "gateway_sessions_incomplete_total"
	if n := sumOf(m, metric, `side="accept"`); want && n != 1 {
		t.Errorf("%s is %v on the client's side, want 1", metric, n)
	}
	if n := sumOf(m, metric, ""); !want && n != 0 {
		t.Errorf("%s is %v, want 0", metric, n)
	}
}

// sumOf adds up the series of a metric that have a label, or all if that is empty.
func sumOf(m *harness.Member, metric, label string) (sum float64) {
	for series, n := range m.Samples() {
		if strings.HasPrefix(series, metric+"{") && strings.Contains(series, label) {
			sum += n
		}
	}
	return sum
}
