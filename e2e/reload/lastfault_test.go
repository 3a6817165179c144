//go:build linux

package reload

import (
	"net"
	"net/http"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A client's connection was reset, and the member has reloaded since. Whatever operators, their
// programs and probes ask, it answers, goes on, and still knows the fault.
//
//ci:must-run // an operator's question ends no member
func TestLastFaultAfterReload(t *testing.T) { harness.BothWays(t, testLastFaultAfterReload) }

func testLastFaultAfterReload(t *testing.T) {
	r := harness.NewRig(t, 1)
	m := r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	client, err := harness.Open(func(addr string) (net.Conn, error) {
		c, err := net.Dial("tcp4", addr)
		if err == nil {
			err = c.(*net.TCPConn).SetLinger(0) // its end is a reset
		}
		return c, err
	}, m.Addr(), m.URI())
	if err != nil {
		t.Fatal(err)
	}
	client.Close()

	var services struct {
		Items []struct {
			Errors    int
			LastError string
		}
	}
	operator := &harness.Operator{Client: m.AdminSocket(), T: t, Base: "http://member/api/v1/"}
	harness.Eventually(t, harness.Patience, func() bool {
		operator.Request("GET services", &services)
		return services.Items[0].Errors == 1
	}, "the reset is not counted")
	before := services.Items[0]
	m.Reload()

	operator.Request("GET doctor", nil)
	if operator.Request("GET services", &services); services.Items[0] != before || before.LastError == "" {
		t.Errorf("after the reload %+v, before %+v", services.Items[0], before)
	}
	for _, path := range []string{"metrics", "ready?verbose", "api/v1/stream"} {
		a, err := operator.Get("http://member/" + path)
		if err != nil || a.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %+v", path, err, a)
		}
		a.Body.Close()
	}
	if m.Ended() {
		t.Fatalf("the member has ended:\n%s", m.Tail(10))
	}
}
