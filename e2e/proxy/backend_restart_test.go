//go:build linux

package proxy

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto"
)

// TestBackEndRestarts kills the back end of a proxy under its clients and starts it
// again: ours come back by themselves, and none takes it for the end. The
// operator reads which back end it was and why.
func TestBackEndRestarts(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	echo := harness.Svc("echo", "echo", "ws", "/echo", "", "")
	back := r.Run(1, echo)
	m := r.Run(0, harness.ProxyTo("/p", "ws://"+back.Addr()+"/echo"))
	uri := "ws://" + m.Addr() + "/p"

	var mine *client.Client
	echoes, codes := make(chan string, 64), make(chan wsproto.Code, 64)
	mine, err := client.New(uri, client.Options{InBand: true}, client.Handlers{
		State: func(s client.State) {
			switch s.Phase {
			case client.Open:
				_ = mine.Send(t.Context(), client.Message{Text: true, Data: []byte("hello")})
			case client.Closed:
				codes <- s.Code
			}
		},
		Message: func(m client.Message) { echoes <- string(m.Data) },
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- mine.Run(t.Context()) }()
	harness.Await(t, echoes)

	// The command goes on sending: what the outage has cost comes back later.
	command := harness.Start(t, r.Dir, "client", nil, harness.Kzfast(t), "client", "-n", "40", "-r", "10", uri)
	command.WaitFor("\n", 0, harness.Patience)

	t.Run("kzfast.js", func(t *testing.T) { harness.Need(t, harness.NodeModules) }) // reports what is left out below
	var script *harness.Process
	if harness.NodeModules() == nil {
		script = harness.Start(t, r.Dir, "client-js", nil, "node", harness.Absolute(t, "node/client.js"), uri)
		script.WaitFor("echo hello", 0, harness.Patience)
	}
	vendor := r.Vendor(t, uri, vendorclient.Options{Trace: harness.NewSteps(t).Add})

	back.Kill()
	if code := harness.Await(t, codes); code != wsproto.CodeServiceRestart {
		t.Errorf("the back end was lost: close code %d, want 1012", code)
	}
	if _, err := vendor.Receive(r.Ctx); err == nil || !strings.Contains(err.Error(), "1000") {
		t.Errorf("the vendor's client got %v, want 1000", err)
	}
	m.WaitFor("back end failed", m.Began, harness.Patience)
	refused, reply, err := harness.Knock(harness.Plain, m.Addr(), uri)
	if err != nil || reply.Status != 101 {
		t.Fatalf("knock: %v, %v", reply, err)
	}
	defer refused.Close()
	_ = refused.SetDeadline(harness.Deadline())
	if code, err := refused.Ends(); code != 1013 {
		t.Errorf("the back end refuses: close code %d, %v; want 1013", code, err)
	}
	at := 0
	if script != nil {
		at = script.Mark()
	}

	r.Run(1, echo)
	harness.Await(t, echoes)
	if script != nil {
		script.WaitFor("echo hello", at, harness.Patience)
	}
	if code := command.Exit(harness.Patience); code != 0 {
		t.Errorf("kzfast client ended with status %d:\n%s", code, command.Text(0))
	}
	m.WaitFor("back end works again", m.Began, harness.Patience)
	if err := mine.Close(wsproto.CodeNormal, ""); err != nil {
		t.Error(err)
	}
	if err := harness.Await(t, ended); err != nil {
		t.Errorf("Run: %v", err)
	}
}
