//go:build linux

package streams

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	curlToWebsocketd = program{name: "curl-websocketd", play: playCurlToWebsocketd}
	ncToWebsocketd   = program{name: "nc-websocketd", play: playNcToWebsocketd}
)

// startWebsocketd serves a program that reads a line, prints head and the flow, and exits. websocketd then closes the
// connection without a Close frame.
func (r *run) startWebsocketd(head string) {
	const lines = 20_000
	r.flow.sent.Store(lines)
	r.flow.hasSentAll.Store(true)
	answer := r.writeFile("answer", string(appendLines([]byte(head), 0, lines)))
	host, port := r.serverHostPort()
	r.startServer("websocketd", "--address", host, "--port", port, "--binary", "sh", "-c", `read -r request && cat "$0"`, answer)
}

func playCurlToWebsocketd(r *run) {
	r.startWebsocketd(headWithoutLength)
	r.startCurl()
	go r.flow.receive(r.client.stdout)
	r.concludeFlow()
}

func playNcToWebsocketd(r *run) {
	r.startWebsocketd("")
	r.startClient("nc.openbsd", r.host, r.port)
	fmt.Fprintln(r.client.stdin, "request")
	r.client.stdin.Close()
	go r.flow.receive(r.client.stdout)
	r.concludeFlow()
}

// fiveMessages is a WebSocket client that sends five messages and closes, while its TCP server pauses over the first.
// The client takes its own close code for a success.
func fiveMessages(pause time.Duration) program {
	return program{name: "five-messages", play: func(r *run) { playFiveMessages(r, pause) }}
}

func playFiveMessages(r *run, pause time.Duration) {
	const count, ownCode = 5, 4000
	handled := make(chan int, 1)
	r.serve(func(c net.Conn) { handled <- acknowledgeLines(c, pause) })
	client, err := harness.Open(harness.Plain, r.entrance(), uri(webSocket, r.entrance()))
	must(r.t, err)
	defer client.Close()
	for n := range int64(count) {
		must(r.t, client.Send(harness.OpBinary, appendLines(nil, n, 1)))
	}
	must(r.t, client.Send(harness.OpClose, []byte{ownCode >> 8, ownCode & 0xff}))
	code := harness.CloseCode(client)
	client.Close()
	r.causeEvent()

	got := awaitResult(r, "the server's end", handled)
	r.outcome.verdict = verdictOf(code == ownCode, got == count)
	r.outcome.details = fmt.Sprintf("close code %d, %d of %d messages handled", code, got, count)
}

// acknowledgeLines replies to each line until a reply fails, and returns the number of replies. It pauses before the first.
func acknowledgeLines(c net.Conn, pause time.Duration) int {
	count := 0
	for lines := bufio.NewScanner(c); lines.Scan(); count++ {
		time.Sleep(pause)
		pause = chatInterval
		if _, err := io.WriteString(c, "done\n"); err != nil {
			break
		}
	}
	return count
}
