//go:build !race

package gateway

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The race detector makes pools drop buffers. Not parallel, because the allocations of the whole process count.
func TestProxiedPageWithAccessLogAllocatesNothing(t *testing.T) {
	testkit.Slow(t)
	for name, json := range map[string]bool{"text": false, "JSON": true} {
		t.Run(name, func(t *testing.T) {
			file, err := os.Create(filepath.Join(t.TempDir(), "output"))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = file.Close() }()
			log, _ := logs.New(file, "text", slog.LevelInfo)
			defer log.Close()
			access, err := log.Access("stdout", json)
			if err != nil {
				t.Fatal(err)
			}
			at := localAddr(t)
			g, err := New(load(t, serviceXML("site", "http.proxy", "http://"+at+"/", "<connect>http://"+fixedPage(t)+"/</connect><properties><use-forwarded>inject</use-forwarded></properties>")), Options{Access: access})
			if err == nil {
				err = g.Start(t.Context())
			}
			if err != nil {
				t.Fatal(err)
			}
			defer stopGateway(t, g)
			c, err := net.Dial("tcp", at)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = c.Close() }()

			const runs = 2000
			request := []byte("GET /page?a=b HTTP/1.1\r\nHost: " + at + "\r\nUser-Agent: Mozilla/5.0 (\"é\")\r\nAccept: */*\r\nReferer: https://www.example.com/a/long/path/to/a/form?q=1\r\nConnection: keep-alive\r\nCookie: a=b\r\n\r\n")
			space := make([]byte, 4096)
			n := testkit.AllocsPerRun(runs, func() {
				_ = c.SetDeadline(time.Now().Add(patience))
				if _, err := c.Write(request); err != nil || !readUntil(c, space, "the page") {
					t.Fatal("no response:", err)
				}
			})
			if n != 0 {
				t.Errorf("%v allocations for a request, want 0", n)
			}
			eventually(t, "every request is logged", func() bool {
				text, _ := os.ReadFile(file.Name())
				return bytes.Count(text, []byte("/page")) == runs+1
			})
		})
	}
}

// fixedPage returns the address of a backend that serves one connection, and allocates nothing for a request.
func fixedPage(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer func() { _ = c.Close() }()
		response := []byte("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nConnection: keep-alive\r\nContent-Length: 8\r\n\r\nthe page")
		for space := make([]byte, 4096); err == nil && readUntil(c, space, "\r\n\r\n"); {
			_, err = c.Write(response)
		}
	}()
	return l.Addr().String()
}

func readUntil(c net.Conn, space []byte, end string) bool {
	for size := 0; !bytes.HasSuffix(space[:size], []byte(end)); {
		n, err := c.Read(space[size:])
		if size += n; err != nil {
			return false
		}
	}
	return true
}
