//go:build linux

package docs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// rabbitMQ runs RabbitMQ with everything it writes in the test's folder, and an
// epmd of its own: the one of the system would outlive the test.
func rabbitMQ(t *testing.T, f *harness.Fleet) *harness.Broker {
	t.Helper()
	// The program in the path belongs to the system's service and its user.
	path := filepath.Join(filepath.Dir(harness.Installed(t, "rabbitmq-server", "rabbitmq-server")), "../lib/rabbitmq/bin/rabbitmq-server")
	stomp, amqp := f.BrokerAddr(201), f.BrokerAddr(202)
	for name, text := range map[string]string{
		"rabbitmq.conf": "listeners.tcp.default = " + amqp + "\nstomp.listeners.tcp.1 = " + stomp + "\n",
		"plugins":       "[rabbitmq_stomp].\n",
	} {
		if err := os.WriteFile(filepath.Join(f.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	names := harness.Itoa(harness.FreePort())
	harness.Start(t, f.Dir, "epmd", nil, harness.Installed(t, "epmd", "erlang-base"), "-port", names, "-address", "127.0.0.1")
	harness.Eventually(t, harness.Patience, func() bool { return harness.Reachable("127.0.0.1:" + names) }, "epmd does not listen")
	return (&harness.Broker{
		Dir: f.Dir, Name: "rabbitmq", Argv: []string{path}, Addrs: map[string]string{"stomp": stomp, "amqp": amqp},
		Env: []string{
			"HOME=" + f.Dir, "ERL_EPMD_PORT=" + names, "ERL_EPMD_ADDRESS=127.0.0.1",
			"RABBITMQ_NODENAME=e2e@localhost", "RABBITMQ_DIST_PORT=" + harness.Itoa(harness.FreePort()),
			"RABBITMQ_CONFIG_FILE=" + filepath.Join(f.Dir, "rabbitmq"), "RABBITMQ_ENABLED_PLUGINS_FILE=" + filepath.Join(f.Dir, "plugins"),
			"RABBITMQ_MNESIA_BASE=" + filepath.Join(f.Dir, "db"), "RABBITMQ_LOG_BASE=" + f.Dir, "RABBITMQ_CONF_ENV_FILE=" + os.DevNull,
			"RABBITMQ_ALLOW_INPUT=1", // no shell stays between us and the server
			"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-noinput +S 1:1 +sbwt none", // starts in half the time on a busy machine
		},
	}).Run(t)
}
