//go:build linux

package streams

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var mysqlQueries = program{name: "mysql2", play: playReconnectingQueries}

// startMariaDB starts the server of all runs, and returns its address. It has no tables, and lets any user in.
func startMariaDB(t *testing.T, paths map[string]string) string {
	dir := harness.TestFolder(t)
	host, port := harness.FreeNetwork(t)+".1", strconv.Itoa(harness.FreePort())
	argv := []string{paths["mariadbd"], "--no-defaults", "--datadir=" + dir, "--socket=socket", "--bind-address=" + host, "--port=" + port,
		"--skip-grant-tables", "--skip-name-resolve", "--skip-innodb", "--default-storage-engine=MEMORY"}
	if os.Getuid() == 0 {
		argv = append(argv, "--user=root")
	}
	harness.Start(t, dir, "mariadbd", nil, argv...).WaitFor("ready for connections", 0, harness.Patience)
	return net.JoinHostPort(host, port)
}

// playReconnectingQueries has the event fall between two queries. The server's own address stands for a second gateway.
func playReconnectingQueries(r *run) {
	const queriesBeforeEvent = 5
	r.serverAddr = r.suite.mariaDB
	r.startProxies()
	serverHost, serverPort := r.serverHostPort()
	r.startClient("node", harness.Absolute(r.t, "node/mysql.js"), r.host, r.port, serverHost, serverPort)
	results := bufio.NewReader(r.client.stdout)
	ask := func() bool {
		fmt.Fprintln(r.client.stdin, "select 6 * 7")
		must(r.t, r.client.stdout.SetReadDeadline(time.Now().Add(harness.Patience)))
		result, _ := results.ReadString('\n')
		return result == "42\n"
	}
	for range queriesBeforeEvent {
		time.Sleep(chatInterval)
		if !ask() {
			r.t.Fatalf("a query fails before the event: %s", r.client.Tail(20))
		}
	}
	r.causeEvent()
	<-r.flow.finishing
	isAnswered := ask()
	r.client.stdin.Close()
	r.conclude(isAnswered, "last query answered: %v", isAnswered)
}
