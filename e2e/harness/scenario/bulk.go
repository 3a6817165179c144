//go:build linux

package scenario

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

const (
	// bulkBytes is far more than the buffers on the way hold, so the gateway stays in the middle of each transfer.
	bulkBytes = 24 << 20
	// bulkStep is more than the gateway and its sockets hold, so it has to move a part of each after every interruption.
	bulkStep = 2 << 20
	// cachedBytes is the size of a file that the gateway sends from memory. Its client pipelines requests for it.
	cachedBytes = 1 << 20
)

// Bulk has a transfer on every path where a gateway uses sendfile or splice. Their readers stall, but for one echo that runs
// at full speed.
type Bulk struct {
	t         *testing.T
	m         *harness.Member
	content   []byte
	transfers []*bulkTransfer
	echo      *net.TCPConn
}

// A bulkTransfer is content on its way to a reader.
type bulkTransfer struct {
	name string
	in   io.Reader
	rest []byte
}

// NewBulk starts the first member of r, and the transfers through it.
func NewBulk(t *testing.T, r *harness.Rig) *Bulk {
	t.Helper()
	b, root, uploads := &Bulk{t: t, content: make([]byte, bulkBytes)}, t.TempDir(), make(chan io.Reader)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b.content)
	for name, content := range map[string][]byte{"large": b.content, "cached": b.content[:cachedBytes]} {
		if err := os.WriteFile(filepath.Join(root, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	backend := harness.NewServer(t, r.Network+".240", func(c net.Conn) { b.serve(c, uploads) }).Addr
	raw := r.Members[0].IP + ":" + harness.Itoa(harness.FreePort())
	b.m = r.Run(0, harness.Svc("files", "directory", "http", "/files/", "", harness.Props("directory", "file://"+root))+
		harness.Svc("app", "http.proxy", "http", "/app/", harness.Elements("connect", "http://"+backend+"/"), "")+
		harness.Elements("service", harness.Elements("name", "raw", "accept", "tcp://"+raw, "connect", "tcp://"+backend, "type", "proxy")))
	b.awaitDescriptor("GET /files/cached", "/memfd:")
	b.awaitDescriptor("HEAD /files/large", filepath.Join(root, "large"))

	for _, line := range []string{"GET /files/large HTTP/1.1", "GET /app/length HTTP/1.1", "GET /app/chunked HTTP/1.1", "GET /app/chunked HTTP/1.0", "GET /app/unframed HTTP/1.1"} {
		b.add(line, b.get(b.m.Addr(), line, 1), b.content)
	}
	b.add("TCP", b.get(raw, "GET /unframed HTTP/1.1", 1), b.content)
	const times = bulkBytes / cachedBytes
	b.add("cached file", b.get(b.m.Addr(), "GET /files/cached HTTP/1.1", times), bytes.Repeat(b.content[:cachedBytes], times))
	for addr, path := range map[string]string{b.m.Addr(): "/app/upload", raw: "/upload"} {
		c := b.send(addr, fmt.Sprintf("PUT %s HTTP/1.1\r\nContent-Length: %d", path, bulkBytes), 1)
		go func() { _, _ = c.Write(b.content) }() // the reader notices a failure
		b.add("PUT "+path, <-uploads, b.content)
	}
	b.echo = b.send(raw, "GET /echo HTTP/1.1", 1)
	b.readStep()
	return b
}

// serve is the backend.
func (b *Bulk) serve(c net.Conn, uploads chan<- io.Reader) {
	defer c.Close()
	in := bufio.NewReader(c)
	r, err := http.ReadRequest(in)
	if err != nil {
		return
	}
	switch half := bulkBytes / 2; r.URL.Path {
	case "/length":
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", bulkBytes, b.content)
	case "/chunked":
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n%[1]x\r\n%[3]s\r\n0\r\n\r\n", half, b.content[:half], b.content[half:])
	case "/unframed":
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\n\r\n%s", b.content)
	case "/upload":
		_ = c.(*net.TCPConn).SetReadBuffer(128 << 10)
		uploads <- r.Body
		<-b.t.Context().Done()
	case "/echo":
		_, _ = io.Copy(c, in)
	}
}

// awaitDescriptor repeats a request until the gateway holds a descriptor with that prefix afterwards.
func (b *Bulk) awaitDescriptor(request, prefix string) {
	b.t.Helper()
	harness.Eventually(b.t, harness.Patience, func() bool {
		c := b.send(b.m.Addr(), request+" HTTP/1.0", 1)
		defer c.Close()
		_, _ = io.Copy(io.Discard, c)
		links, _ := filepath.Glob("/proc/" + harness.Itoa(b.m.Cmd.Process.Pid) + "/fd/*")
		for _, link := range links {
			if to, _ := os.Readlink(link); strings.HasPrefix(to, prefix) {
				return true
			}
		}
		return false
	}, "no descriptor stays open behind %s", request)
}

// send opens a connection with a small receive buffer, and sends a request so many times.
func (b *Bulk) send(addr, line string, times int) *net.TCPConn {
	b.t.Helper()
	c, err := net.DialTimeout("tcp4", addr, harness.DialTime)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(harness.Deadline().Add(4 * harness.Patience))
	_ = c.(*net.TCPConn).SetReadBuffer(128 << 10)
	_, _ = io.WriteString(c, strings.Repeat(line+"\r\nHost: "+addr+"\r\n\r\n", times)) // the reader notices a failure
	return c.(*net.TCPConn)
}

// get is send that returns the bodies of the responses.
func (b *Bulk) get(addr, line string, times int) io.Reader {
	b.t.Helper()
	return &bodies{in: bufio.NewReader(b.send(addr, line, times)), left: times}
}

func (b *Bulk) add(name string, in io.Reader, want []byte) {
	b.transfers = append(b.transfers, &bulkTransfer{name, in, want})
}

// Through runs interrupt while the echo is busy, and then has each transfer go on.
func (b *Bulk) Through(interrupt func()) {
	b.t.Helper()
	stop, result := make(chan struct{}), make(chan error, 1)
	go func() { result <- b.echoUntil(stop) }()
	func() {
		defer close(stop)
		interrupt()
	}()
	if err := <-result; err != nil {
		b.t.Fatalf("echo: %v", err)
	}
	b.readStep()
}

func (b *Bulk) echoUntil(stop <-chan struct{}) error {
	for {
		sent := b.content[rand.IntN(bulkBytes-bulkStep):][:bulkStep]
		go func() { _, _ = b.echo.Write(sent) }() // the reader notices a failure
		if err := (&bulkTransfer{in: b.echo, rest: sent}).read(bulkStep); err != nil {
			return err
		}
		select {
		case <-stop:
			return nil
		default:
		}
	}
}

func (b *Bulk) readStep() {
	b.t.Helper()
	for _, x := range b.transfers {
		if err := x.read(bulkStep); err != nil {
			b.t.Fatalf("%s: %v", x.name, err)
		}
	}
}

// End reads each transfer to its end.
func (b *Bulk) End() {
	b.t.Helper()
	for _, x := range b.transfers {
		if got, err := io.ReadAll(x.in); err != nil || !bytes.Equal(got, x.rest) {
			b.t.Errorf("%s%s: got %d bytes and %v, want the last %d of the content", integrity.MarkRead(err), x.name, len(got), err, len(x.rest))
		}
	}
}

func (x *bulkTransfer) read(n int) error {
	got := make([]byte, n)
	if _, err := io.ReadFull(x.in, got); err != nil {
		return fmt.Errorf("%swith %d bytes left: %w", integrity.MarkRead(err), len(x.rest), err)
	}
	if !bytes.Equal(got, x.rest[:n]) {
		return fmt.Errorf(integrity.Marker+"wrong bytes with %d left", len(x.rest))
	}
	x.rest = x.rest[n:]
	return nil
}

// bodies reads those of the next responses as one stream.
type bodies struct {
	in   *bufio.Reader
	left int // responses that have yet to begin
	body io.Reader
}

func (r *bodies) Read(p []byte) (int, error) {
	if r.body == nil {
		response, err := http.ReadResponse(r.in, nil) //nolint:bodyclose // the connection is closed
		if err != nil {
			return 0, err
		}
		r.body, r.left = response.Body, r.left-1
	}
	n, err := r.body.Read(p)
	if err == io.EOF && r.left > 0 { //nolint:errorlint // a reader returns it as it is
		r.body, err = nil, nil
	}
	return n, err
}
