//go:build linux

package resume

import (
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestWithLibrariesThatResume(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ server, client string }{
		"MCP":                {"mcp_server.mjs", "mcp.mjs"},
		"OpenAI":             {"model_server.mjs", "openai.mjs"},
		"fetch-event-source": {"model_server.mjs", "fetcheventsource.mjs"},
		"graphql-ws":         {"graphqlws_server.mjs", "graphqlws.mjs"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.serve(c.server, "")
			client, out := s.client(c.client)
			s.roam(out)
			if status := client.Exit(harness.Patience); status != 0 {
				t.Errorf("the client exited with %d", status)
			}
		})
	}
}

func TestWithOpenAIAbortReachesTheBackend(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.serve("model_server.mjs", "")
	client, out := s.client("openai.mjs")
	s.move(out, func() {})
	s.awaitProgress(out)
	client.Signal(syscall.SIGUSR2)
	s.backend.WaitFor("cancelled\n", 0, harness.Patience)
	if log := s.backend.Text(0); log != "request\ncancelled\n" {
		t.Errorf("the backend printed:\n%s", log)
	}
}

// The SDK fails on an event without data, which a keep-alive comment becomes if an ID is added to it.
func TestWithOpenAIForPythonReadsAnUncutStream(t *testing.T) {
	t.Parallel()
	packages, err := harness.OpenAIPackage()
	if err != nil {
		t.Skip(err)
	}
	s := newSite(t)
	s.properties = []string{"kz:client.event.ids", "all"} // the SDK sends Accept: application/json
	s.serve("model_server.mjs", "")
	client := harness.Start(t, s.Dir, "client", []string{"PYTHONPATH=" + packages, "NO_PROXY=*", "no_proxy=*"}, "python3", s.file("openai_client.py"), s.network.addr)
	client.WaitFor("\n10\n", 0, 3*harness.Patience) // behind several comments; the SDK is slow to load
	if s.metric("gateway_resumable_kept_bytes", "") == 0 {
		t.Error("the stream is not resumable")
	}
	s.finish(func() string { return client.Text(0) })
}

func TestWithMosquittoAndAClientThatIsAwayFor15Seconds(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	s := newSite(t)
	broker := harness.Mosquitto(t, s.Fleet)
	s.backend = harness.Start(t, s.Dir, "publisher", nil, "node", s.file("mqtt_publisher.mjs"), broker.Addrs["broker"])
	s.backend.WaitFor("ready\n", 0, harness.Patience)
	s.start("proxy", "ws", "tcp://"+broker.Addrs["broker"], "", "")

	_, out := s.client("mqtt.mjs")
	s.move(out, func() {
		harness.Eventually(t, harness.Patience, func() bool { return len(s.sessions("absent>15s")) == 1 }, "the client is not absent")
	})
	s.roam(out)
	if n := strings.Count(broker.Text(0), "New client connected"); n != 2 {
		t.Errorf("want the publisher and one client at the broker, got %d:\n%s", n, broker.Text(0))
	}
}
