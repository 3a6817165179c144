//go:build linux

package reload

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// writeRandom writes a file of that size, and returns its content.
func writeRandom(t *testing.T, file string, size int) []byte {
	t.Helper()
	content := make([]byte, size)
	_, _ = rand.Read(content)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return content
}

// A download is a response that a client reads in parts.
type download struct {
	name string
	in   *bufio.Reader
	body io.Reader
	rest []byte // that is expected
}

func beginDownload(t *testing.T, version uint16, addr, request string, want []byte) *download {
	t.Helper()
	d := &download{name: tls.VersionName(version) + " " + request, in: sendRequest(t, tlsDialer(version), addr, request)}
	d.nextResponse(t, want)
	return d
}

func (d *download) nextResponse(t *testing.T, want []byte) {
	t.Helper()
	r, err := http.ReadResponse(d.in, nil)
	if err != nil || r.ContentLength != int64(len(want)) {
		t.Fatalf("%q: %v, %v", d.name, r, err)
	}
	t.Cleanup(func() { r.Body.Close() })
	d.body, d.rest = r.Body, want
}

func (d *download) read(t *testing.T, n int) {
	t.Helper()
	got := make([]byte, n)
	if _, err := io.ReadFull(d.body, got); err != nil || !bytes.Equal(got, d.rest[:n]) {
		t.Fatalf("%s%q: wrong bytes with %d left: %v", integrity.MarkRead(err), d.name, len(d.rest), err)
	}
	d.rest = d.rest[n:]
}

func TestDownloadsSurviveUpgrades(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t)
	small, large := writeRandom(t, filepath.Join(s.root, "small"), 900_000), writeRandom(t, filepath.Join(s.root, "large"), 1_500_000)
	next := writeRandom(t, filepath.Join(s.root, "next"), 10)
	logged := make(map[loggedRequest]int)
	begin := func(version uint16, addr, request string, status int, want []byte) *download {
		logged[loggedRequest{Path: strings.Fields(request)[1], Status: status, Bytes: len(want)}]++
		return beginDownload(t, version, addr, request, want)
	}
	time.Sleep(2100 * time.Millisecond) // a file stays in memory once it is 2 s old, from its second request on
	begin(0, s.Addr(), "GET /files/small HTTP/1.1", http.StatusOK, small).read(t, len(small))

	var all, pipelined []*download
	for version, addr := range map[uint16]string{0: s.Addr(), tls.VersionTLS12: s.secure, tls.VersionTLS13: s.secure} {
		for file, content := range map[string][]byte{"small": small, "large": large} {
			get := "GET /files/" + file
			two := begin(version, addr, get+" HTTP/1.1\r\nHost: "+addr+"\r\n\r\nGET /files/next HTTP/1.1", http.StatusOK, content)
			logged[loggedRequest{Path: "/files/next", Status: http.StatusOK, Bytes: len(next)}]++
			pipelined = append(pipelined, two)
			all = append(all, two, begin(version, addr, get+" HTTP/1.0", http.StatusOK, content),
				begin(version, addr, get+" HTTP/1.1\r\nRange: bytes=1000-800999", http.StatusPartialContent, content[1000:801000]))
		}
		all = append(all, begin(version, addr, "GET /paced/large HTTP/1.1", http.StatusOK, large))
	}
	s.Reload() // in place: the downloads belong to an old generation
	if f := foreseeUpgrade(s.Member); f.kept != len(all) || len(f.closed) > 0 {
		t.Errorf("the dry run says %+v, want %d kept", f, len(all))
	}
	if err := errors.Join(os.Remove(filepath.Join(s.root, "small")), os.Remove(filepath.Join(s.root, "large"))); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		upgrade(s.Member)
		for _, d := range all {
			d.read(t, 200_000)
		}
	}
	for _, d := range all {
		d.read(t, len(d.rest))
		if !strings.HasSuffix(d.name, "HTTP/1.0") {
			continue
		}
		if _, err := d.in.ReadByte(); !errors.Is(err, io.EOF) {
			t.Errorf("%q ends with %v", d.name, err)
		}
	}
	for _, d := range pipelined {
		d.nextResponse(t, next)
		d.read(t, len(next))
	}
	awaitLogged(s.Member, logged)
	s.AwaitGauges("gateway_http_requests_in_flight", "gateway_sessions")
}

func TestBulkTransfersSurviveReloads(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		r := harness.NewRig(t, 1)
		b := scenario.NewBulk(t, r)
		for range 2 {
			b.Through(r.Members[0].Reload)
		}
		b.End()
	})
}

func TestDownloadInTunnelSurvivesUpgrades(t *testing.T) {
	t.Parallel()
	g, root := perimeter.NewGatehouse(t), t.TempDir()
	content := writeRandom(t, filepath.Join(root, "file"), 16<<20) // more than all buffers on the way
	g.Open(g.Outside("http.proxy", "http://{ip}:{port}/", "http://office/"), g.Inside("directory", "http://office/", "", harness.Props("directory", "file://"+root)))
	d := beginDownload(t, 0, g.Outer.Addr(), "GET /file HTTP/1.1", content)
	for _, m := range []*harness.Member{g.Inner, g.Outer, g.Inner} {
		upgrade(m)
		d.read(t, 1<<20)
	}
	d.read(t, len(d.rest))
}

func TestDownloadLetsGoOfItsFileAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newSlowSite(t)
	shrinks := filepath.Join(s.root, "shrinks")
	d := beginDownload(t, 0, s.Addr(), "GET /files/shrinks HTTP/1.1", writeRandom(t, shrinks, 2<<20))
	c, err := tlsDialer(0)(s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	leaver := newWire(t, c)
	leaver.send("GET /files/huge HTTP/1.1\r\nHost: " + s.Addr() + "\r\n\r\n")
	leaver.expectHead("HTTP/1.1 200")
	upgrade(s.Member)

	if err := errors.Join(leaver.Close(), os.Truncate(shrinks, 1<<20)); err != nil {
		t.Fatal(err)
	}
	d.read(t, 1<<20)
	if n, err := io.Copy(io.Discard, d.body); n != 0 || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("behind the end of the file: %d bytes, %v", n, err)
	}
	harness.Eventually(t, harness.Patience, func() bool {
		links, _ := filepath.Glob("/proc/" + harness.Itoa(s.Cmd.Process.Pid) + "/fd/*")
		for _, link := range links {
			if file, _ := os.Readlink(link); strings.HasPrefix(file, s.root) {
				return false
			}
		}
		return true
	}, "the files are not closed")
}
