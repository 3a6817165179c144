//go:build linux

package streams

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// These clients are healthy and have nothing to say when their gateway stops. Their traffic resembles a paused
// transfer, but they must neither hold up the shutdown nor suffer from it.
var (
	quietLogger     = program{name: "quiet-logger", play: playQuietLogger, isEndless: true}
	quietSubscriber = program{name: "quiet-subscriber", play: playQuietSubscriber, isEndless: true}
	quietFeed       = program{name: "quiet-feed", play: playQuietFeed, isEndless: true}
	snapshotFeed    = program{name: "snapshot-feed", play: playSnapshotFeed, isEndless: true}
	quietRedis      = program{name: "quiet-redis", play: playQuietRedis, isEndless: true}
	quietMQTT       = program{name: "quiet-mqtt", play: playQuietMQTT, isEndless: true}
)

// playQuietLogger logs a line before the gateway's restart, and two lines after it. logger reports no lost line.
func playQuietLogger(r *run) {
	host, port := r.serverHostPort()
	server := r.startServer("nc.openbsd", "-dkl", host, port)
	r.startClient("logger", "--tcp", "--server", r.host, "--port", r.port)
	fmt.Fprintln(r.client.stdin, "before the restart")
	server.WaitFor("before the restart", 0, harness.Patience)
	r.causeEvent()
	r.restartGateway()

	fmt.Fprintln(r.client.stdin, "first line")
	time.Sleep(chatInterval)
	fmt.Fprintln(r.client.stdin, "second line")
	server.WaitFor("second line", 0, harness.Patience)
	r.client.stdin.Close()
	hasFirst := strings.Contains(server.Text(0), "first line")
	r.conclude(hasFirst, "the first line after the restart has arrived: %v", hasFirst)
}

// playQuietSubscriber has a client that never sends, and fails after a reset.
func playQuietSubscriber(r *run) {
	r.serveAll(func(c net.Conn) {
		defer c.Close()
		fmt.Fprintln(c, "news")
		_, _ = io.Copy(io.Discard, c) // The story ends with either a FIN or a reset.
	})
	r.startClient("node", "--eval", filterScript, r.host, r.port)
	line, err := bufio.NewReader(r.client.stdout).ReadString('\n')
	must(r.t, err)
	r.causeEvent()
	r.conclude(true, "line %q", line)
}

// feedScript is a feed that takes its leave of each subscriber. It has no listener for errors, so it exits at a reset.
const feedScript = `require('net').createServer(socket => {
  socket.on('end', () => socket.end('goodbye\n'));
  setTimeout(() => socket.writable && socket.write('news\n'.repeat(process.argv[3])), 500);
}).listen(process.argv[2], process.argv[1]);`

func playQuietFeed(r *run) { playFeed(r, 1, filterScript) }

// playSnapshotFeed has a feed that looks like a paused download, so its subscriber is reset.
func playSnapshotFeed(r *run) {
	playFeed(r, 60000, filterScript+`socket.on('error', () => process.exit());`)
}

// playFeed has a backend that sends some lines, and has to survive the end of its subscriber's stream.
func playFeed(r *run, lines int, subscriberScript string) {
	host, port := r.serverHostPort()
	server := r.startServer("node", "--eval", feedScript, host, port, strconv.Itoa(lines))
	r.startClient("node", "--eval", subscriberScript, r.host, r.port)
	_, err := io.CopyN(io.Discard, r.client.stdout, int64(lines*len("news\n")))
	must(r.t, err)
	r.causeEvent()
	r.stopping().Exit(harness.Patience)
	hasExited := harness.Holds(time.Second, server.Ended)
	r.conclude(!hasExited, "the backend has exited: %v", hasExited)
}

// playQuietRedis sends a command before the gateway's restart, and one after it. redis-cli reconnects only when a
// command has failed, so a ping comes in between. Its error tells whether the connection was reset.
func playQuietRedis(r *run) {
	r.startRedis()
	r.startClient("redis-cli", "-h", r.host, "-p", r.port)
	fmt.Fprintln(r.client.stdin, "incr count")
	r.await("the first command", func() bool { return r.askRedis("get", "count") == "1" })
	r.causeEvent()
	r.restartGateway()

	fmt.Fprintln(r.client.stdin, "ping\nincr count")
	r.client.stdin.Close()
	replies, complaints := r.client.output(), r.client.Text(0)
	r.conclude(strings.HasSuffix(replies, "2") && !strings.Contains(complaints, "reset"), "replies %q, errors %q", replies, complaints)
}

// playQuietMQTT has a subscriber that has to reconnect for a message that follows the gateway's restart.
func playQuietMQTT(r *run) {
	r.subscribe("-C", "1", "-W", "40")
	r.causeEvent()
	r.restartGateway()
	r.command("mosquitto_pub", r.directly("-t", "news", "--retain", "-m", "back")...)
	message, complaints := r.client.output(), r.client.Text(0)
	r.conclude(message == "back" && complaints == "", "message %q, errors %q", message, complaints)
}
