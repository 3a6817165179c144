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
func (r *run) startWebsocketd(head string, lines int64) *process {
	r.flow.sent.Store(lines)
	r.flow.hasSentAll.Store(true)
	answer := r.writeFile("answer", string(appendLines([]byte(head), 0, lines)))
	host, port := r.serverHostPort()
	return r.startServer("websocketd", "--address", host, "--port", port, "--binary", "sh", "-c", `read -r request && cat "$0"`, answer)
}

func playCurlToWebsocketd(r *run) {
	r.startWebsocketd(headWithoutLength, 20_000)
	r.startCurl()
	go r.flow.receive(r.client.stdout)
	r.concludeFlow()
}

// playNcToWebsocketd reads nc's output late. The answer is more than a pipe holds, so its rest is still in nc's socket
// when the connection ends, and nc drops it after a reset.
func playNcToWebsocketd(r *run) {
	server := r.startWebsocketd("", 1000)
	r.startClient("nc.openbsd", r.host, r.port)
	fmt.Fprintln(r.client.stdin, "request")
	r.client.stdin.Close()
	server.WaitFor("DISCONNECT", 0, harness.Patience)
	time.Sleep(2 * time.Second)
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
	r.serve(func(c net.Conn, in *bufio.Reader) { handled <- acknowledgeLines(c, in, pause) })
	client, err := harness.Open(harness.Plain, r.entrance(), uri(webSocket, r.entrance()))
	must(r.t, err)
	defer client.Close()
	for range count {
		must(r.t, client.Send(harness.OpBinary, []byte("job\n")))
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
func acknowledgeLines(c net.Conn, in io.Reader, pause time.Duration) int {
	count := 0
	for lines := bufio.NewScanner(in); lines.Scan(); count++ {
		time.Sleep(pause)
		pause = chatInterval
		if _, err := io.WriteString(c, "done\n"); err != nil {
			break
		}
	}
	return count
}
