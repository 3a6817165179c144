package management

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

// Members that run one file on one machine share its admin socket, which is no fault.
func TestTakenAdminSocketIsLogged(t *testing.T) {
	keyed := &conf.Cluster{Keys: [][]byte{make([]byte, 32)}}
	for name, c := range map[string]struct {
		cluster       *conf.Cluster
		socket        string
		level, remedy string
	}{
		"cluster":         {keyed, "", "INFO", "--member"},
		"configured path": {keyed, "admin.sock", "WARN", "its own path"},
		"no key":          {new(conf.Cluster), "", "INFO", "if the cluster has a key"},
		"no cluster":      {nil, "", "WARN", "its own path"},
	} {
		var log strings.Builder
		k := &watcher{SocketOptions: SocketOptions{Config: &conf.Config{Cluster: c.cluster}, Log: slog.New(slog.NewTextHandler(&log, nil))}, path: "admin.sock"}
		k.Config.Gateway.Operators.Socket = c.socket
		k.logTaken()
		if line := log.String(); !strings.Contains(line, "level="+c.level) || !strings.Contains(line, c.remedy) {
			t.Errorf("%s: %s", name, line)
		}
	}
}
