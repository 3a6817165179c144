//go:build linux

package compatibility

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// settleTime is how long a step waits for the gateway to act on bytes, where nothing shows that it has.
const settleTime = time.Second

func TestReleasesRegressionsOfProxies(t *testing.T) {
	t.Parallel()
	var list []regression
	for name, run := range map[string]func(*testing.T, string) error{
		"a heartbeat in a compressed frame":    interruptCompressedFrame(sendHeartbeat),
		"SIGTERM in a compressed frame":        interruptCompressedFrame(sendSIGTERM),
		"an event stream beside another":       loseClientWithTwoStreams,
		"a list in X-Forwarded-Proto":          forwardProtoList,
		"a handover backend that drops probes": restartBackendThatDropsProbes,
		"a type in capitals":                   checkTypeInCapitals,
	} {
		list = append(list, regression{name: name, run: run})
	}
	checkRegressions(t, list...)
}

const regressionHeartbeat = "\uf0ffHk3v9"

func sendHeartbeat(t *testing.T, _ *harness.Member, c *harness.WSConn) {
	c.Says(t, regressionHeartbeat)
}

func sendSIGTERM(_ *testing.T, m *harness.Member, _ *harness.WSConn) { m.Signal(syscall.SIGTERM) }

// interruptCompressedFrame calls interrupt while a backend has sent only the first bytes of a frame of 900 kB.
func interruptCompressedFrame(interrupt func(*testing.T, *harness.Member, *harness.WSConn)) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		const firstBytes = 1000
		message := make([]byte, 900_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(message)
		frame := wsproto.AppendFrame(nil, wsproto.OpBinary, message)
		backends := make(chan *harness.WSConn, 1)
		r := newCloseRig(t, program)
		backend := startCloseBackend(r, func(c *harness.WSConn) {
			backends <- c
			serveEchoes(c, wsproto.CodeGoingAway)
		})
		m := r.Run(0, harness.Svc("app", "proxy", "ws", "/", harness.Elements("connect", "ws://"+backend+"/"), harness.Options("kz:ws.compression", "enabled")))
		client := m.Connect(t, "/?.kh=k3v9", "Sec-WebSocket-Extensions: permessage-deflate")
		server := harness.Await(t, backends)

		_, _ = server.Write(frame[:firstBytes]) // the client notices a failure
		time.Sleep(settleTime)
		interrupt(t, m, client)
		time.Sleep(settleTime)
		go func() { _, _ = server.Write(frame[firstBytes:]) }()

		_ = client.SetReadDeadline(harness.Deadline())
		got, err := readBinaryMessage(client)
		if err == nil && !bytes.Equal(got, message) {
			return fmt.Errorf("the client has got %d other bytes", len(got))
		}
		return err
	}
}

// readBinaryMessage skips text messages, joins fragments, and decompresses them.
func readBinaryMessage(c *harness.WSConn) (message []byte, _ error) {
	const fin, compressed, deflateEnd = 0x80, 0x40, "\x00\x00\xff\xff\x01\x00\x00\xff\xff"
	isCompressed := false
	for isComplete := false; !isComplete; {
		first, payload, err := c.RawFrame()
		switch op := first & 0x0f; {
		case err != nil:
			return nil, fmt.Errorf("after %d bytes: %w", len(message), err)
		case op == harness.OpClose:
			return nil, fmt.Errorf("after %d bytes: a Close frame with %q", len(message), payload)
		case op != harness.OpText:
			message = append(message, payload...)
			isCompressed, isComplete = isCompressed || first&compressed != 0, first&fin != 0
		}
	}
	if !isCompressed {
		return message, nil
	}
	return io.ReadAll(flate.NewReader(io.MultiReader(bytes.NewReader(message), strings.NewReader(deflateEnd))))
}

// The client's host vanishes, so the backend's close must not be confirmed, although a second stream writes behind its events.
func loseClientWithTwoStreams(t *testing.T, program string) error {
	ownCode := binary.BigEndian.AppendUint16(nil, 4001)
	lab := harness.NewLab(t, 2)
	backends := make(chan *harness.WSConn)
	var backend *harness.Server
	err := lab.Enter(0, func() error {
		backend = harness.WSBackend(t, "127.0.0.1", func(_ *http.Request, c *harness.WSConn) {
			backends <- c
			<-t.Context().Done()
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	address := lab.Address(0) + ":8000"
	startOnHost(t, program, `<service><name>events</name><accept>sse://`+address+`/events</accept><connect>ws://`+backend.Addr+`/</connect><type>proxy</type></service>
		<service><name>page</name><accept>http://`+address+`/page</accept><connect>http://`+backend.Addr+`/</connect><type>http.proxy</type>`+
		harness.Options("kz:http2.cleartext", "enabled")+`</service>`, "ip", "netns", "exec", lab.Namespace(0))

	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return lab.Inside(1)(address) }
	conn, err := transport.NewClientConn(t.Context(), "http", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var servers [2]*harness.WSConn
	for i := range servers {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/events", nil)
		request.Header.Set("Accept", "text/event-stream")
		response, err := conn.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		servers[i] = harness.Await(t, backends)
	}

	lab.Pull(1)
	for range 20 {
		servers[0].Reply(0x80|harness.OpText, []byte("event"))
	}
	go writeTicks(servers[1], wsproto.AppendFrame(nil, wsproto.OpText, []byte("tick")))
	time.Sleep(settleTime)
	servers[0].Reply(0x80|harness.OpClose, ownCode)
	_ = servers[0].SetReadDeadline(time.Now().Add(5 * settleTime))
	if _, answer, _ := servers[0].RawFrame(); bytes.Equal(answer, ownCode) {
		return errors.New("the backend has got its own close code, but no event has arrived")
	}
	return nil
}

func forwardProtoList(t *testing.T, program string) error {
	r := newCloseRig(t, program)
	schemes := make(chan string, 1)
	backend := harness.WSBackend(t, r.Members[0].IP, func(req *http.Request, _ *harness.WSConn) { schemes <- req.Header.Get("X-Forwarded-Proto") })
	m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/", harness.Elements("connect", "http://"+backend.Addr+"/"),
		harness.Props("use-forwarded", "inject")+harness.Options("kz:trusted.proxies", "127.0.0.0/8")))
	m.Connect(t, "/", "X-Forwarded-For: 192.0.2.1, 127.0.0.2", "X-Forwarded-Proto: https, https")
	if got := harness.Await(t, schemes); got != "https" {
		return fmt.Errorf("the backend is told %q", got)
	}
	return nil
}

func restartBackendThatDropsProbes(t *testing.T, program string) error {
	r := newCloseRig(t, program)
	backend := harness.NewServer(t, r.Members[0].IP, func(c net.Conn) {
		defer c.Close()
		_, err := ws.Upgrade(struct {
			io.Reader
			io.Writer
		}{c, upgradesOnly{c}})
		if err == nil {
			_, _ = io.Copy(io.Discard, c)
		}
	})
	m := r.Run(0, harness.Svc("app", "http.proxy", "http", "/", harness.Elements("connect", "http://"+backend.Addr+"/"),
		harness.Props("kz:handover", "any-end", "kz:handover.wait", "8 s")))
	m.Connect(t, "/chat")
	backend.Stop()
	time.Sleep(settleTime)
	backend.Start()

	c, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/chat")
	if err != nil {
		return err
	}
	return c.Close()
}

// upgradesOnly drops every response but a 101.
type upgradesOnly struct{ io.Writer }

func (w upgradesOnly) Write(p []byte) (int, error) {
	if !bytes.HasPrefix(p, []byte("HTTP/1.1 101")) {
		return len(p), nil
	}
	return w.Writer.Write(p)
}

func checkTypeInCapitals(t *testing.T, program string) error {
	cmd := exec.CommandContext(t.Context(), program, "check", "/dev/stdin")
	cmd.Stdin = strings.NewReader(`<gateway-config><service><name>app</name><accept>http://127.0.0.1:8000/</accept>
		<connect>http://127.0.0.1:3000/</connect><type>HTTP.PROXY</type></service></gateway-config>`)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}
