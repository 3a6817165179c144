package directory

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// The sizes of a file that gets a memory file, and of one that is shared.
const mediumBytes, largeBytes = 900_000, 6 << 20

// A fileSite serves files named 0, 1 and so on, which have the same content.
type fileSite struct {
	*handlertest.Server
	memory  *Memory
	base    string
	content []byte
}

func newFileSite(t *testing.T, count, size int, m *Memory, rate int64) *fileSite {
	t.Helper()
	s, files := &fileSite{memory: m, content: make([]byte, size)}, make(map[string]string)
	_, _ = rand.NewChaCha8([32]byte{}).Read(s.content)
	for i := range count {
		files[fmt.Sprint(i)] = string(s.content)
	}
	s.base, m.quiet = tree(t, files), 0
	route := &front.Route{Handler: newHandler(t, Options{Dir: s.base, Memory: m, Ranges: true}), Rate: rate}
	route.Options.Tune = func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, 64<<10) }
	s.Server = handlertest.Serve(t, route)
	return s
}

func eachDescriptor(t *testing.T, test func(*testing.T, *fileSite)) {
	for name, size := range map[string]int{"memory file": mediumBytes, "shared file": largeBytes} {
		t.Run(name, func(t *testing.T) {
			s := newFileSite(t, 1, size, NewMemory(8<<20), 0)
			if s.makePopular(t, 0); s.memory.descriptors.Load() != 1 {
				t.Fatal("the file has no descriptor")
			}
			test(t, s)
		})
	}
}

func (s *fileSite) makePopular(t *testing.T, file int) {
	t.Helper()
	for range 2 + memoryFileAfter {
		if got := s.Raw(t, fmt.Sprintf("GET /%d HTTP/1.0\r\n\r\n", file)); !strings.HasSuffix(got, string(s.content)) {
			t.Fatalf(integrity.Marker+"wrong content in a response of %d bytes", len(got))
		}
	}
}

// beginSlowly asks for file 0, on a connection whose buffers are too small for it.
func (s *fileSite) beginSlowly(t *testing.T, requests string) (*net.TCPConn, *bufio.Reader) {
	t.Helper()
	c := s.Dial(t, "")
	check(t, c.SetReadBuffer(64<<10))
	_, _ = io.WriteString(c, requests)
	return c, bufio.NewReader(c)
}

const getFirst = "GET /0 HTTP/1.1\r\nHost: a\r\n\r\n"

func wantBody(t *testing.T, r *http.Response, want []byte) {
	t.Helper()
	if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%sgot %d bytes and %v, want %d bytes of the file", integrity.MarkRead(err), len(got), err, len(want))
	}
}

func TestPopularFileLeavesBySendfile(t *testing.T) {
	eachDescriptor(t, func(t *testing.T, s *fileSite) {
		want := s.Engine.Stats().ZeroCopyBytes + int64(2*len(s.content)-1000)
		_, in := s.beginSlowly(t, getFirst+"GET /0 HTTP/1.1\r\nHost: a\r\nRange: bytes=1000-\r\n\r\nGET /0 HTTP/1.1\r\nHost: a\r\nRange: bytes=5-9\r\n\r\n")
		for _, body := range [][]byte{s.content, s.content[1000:], s.content[5:10]} {
			wantBody(t, testkit.Must(http.ReadResponse(in, nil)), body)
		}
		testkit.Eventually(t, "the count of sendfile", func() bool { return s.Engine.Stats().ZeroCopyBytes >= want })
	})
}

func TestPopularFileHasTheHeadOfItsFirstResponse(t *testing.T) {
	for _, request := range []string{
		"GET /0 HTTP/1.0", "GET /0 HTTP/1.0\r\nConnection: keep-alive\r\n\r\nHEAD /0 HTTP/1.0", "HEAD /0 HTTP/1.0",
		"GET /0 HTTP/1.1\r\nHost: a\r\nConnection: close", "GET /0 HTTP/1.1\r\nHost: a\r\nConnection: close\r\nRange: bytes=7-",
		"GET /0 HTTP/1.0\r\nIf-Modified-Since: " + mtimeText,
	} {
		s := newFileSite(t, 1, maxCachedSize+1, NewMemory(1<<20), 0)
		want := s.Raw(t, request+"\r\n\r\n")
		s.makePopular(t, 0)
		if got := s.Raw(t, request+"\r\n\r\n"); got != want {
			t.Errorf("%q:\ngot  %.400q\nwant %.400q", request, got, want)
		}
	}
}

func TestReplacedFileReachesOnlyLaterRequests(t *testing.T) {
	eachDescriptor(t, func(t *testing.T, s *fileSite) {
		_, in := s.beginSlowly(t, getFirst)
		begun := testkit.Must(http.ReadResponse(in, nil))
		check(t, os.WriteFile(filepath.Join(s.base, "next"), []byte("new"), 0o600))
		check(t, os.Rename(filepath.Join(s.base, "next"), filepath.Join(s.base, "0")))
		_, in = s.beginSlowly(t, getFirst)
		wantBody(t, testkit.Must(http.ReadResponse(in, nil)), []byte("new"))
		wantBody(t, begun, s.content)
		testkit.Eventually(t, "the release of the descriptor", func() bool { return s.memory.descriptors.Load() == 0 })
	})
}

func TestPopularFileThatShrinksArrivesWholeOrIsCut(t *testing.T) {
	eachDescriptor(t, func(t *testing.T, s *fileSite) {
		_, in := s.beginSlowly(t, getFirst)
		r, size := testkit.Must(http.ReadResponse(in, nil)), len(s.content)-100
		check(t, os.Truncate(filepath.Join(s.base, "0"), int64(size)))
		if size < maxCachedSize {
			wantBody(t, r, s.content)
		} else if got, err := io.ReadAll(r.Body); !errors.Is(err, io.ErrUnexpectedEOF) || !bytes.Equal(got, s.content[:size]) {
			t.Errorf("%sgot %d bytes and %v", integrity.MarkRead(err), len(got), err)
		}
		_, in = s.beginSlowly(t, getFirst)
		wantBody(t, testkit.Must(http.ReadResponse(in, nil)), s.content[:size])
	})
}

func TestNothingStaysOpenBehindResetClients(t *testing.T) {
	for _, size := range []int{mediumBytes, largeBytes} {
		m := NewMemory(8 << 20)
		m.descriptorLife = 300 * time.Millisecond
		s := newFileSite(t, 1, size, m, 0)
		s.makePopular(t, 0)
		for range 2 + memoryFileAfter {
			c, in := s.beginSlowly(t, getFirst)
			testkit.Must(http.ReadResponse(in, nil))
			check(t, errors.Join(c.SetLinger(0), c.Close()))
		}
		testkit.Eventually(t, "the release of the file", func() bool {
			return m.inFiles.Load() == 0 && m.descriptors.Load() == 0 && !isOpen(filepath.Join(s.base, "0"))
		})
	}
}

func isOpen(name string) bool {
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		if file, _ := os.Readlink(link); file == name {
			return true
		}
	}
	return false
}

func TestDescriptorsAreBounded(t *testing.T) {
	for name, tt := range map[string]struct {
		size, memory int
		limit, want  int32
	}{
		"small files have none":  {maxWhole, 8 << 20, 9, 0},
		"memory files by number": {100_000, 8 << 20, 3, 3},
		"memory files by size":   {100_000, 1 << 20, 9, 2},
		"shared files by number": {maxCachedSize + 1, 1 << 20, 3, 3},
	} {
		t.Run(name, func(t *testing.T) {
			m := NewMemory(int64(tt.memory))
			m.maxDescriptors, m.descriptorLife = tt.limit, time.Hour
			s := newFileSite(t, 6, tt.size, m, 0)
			for i := range 6 {
				s.makePopular(t, i)
			}
			if got := m.descriptors.Load(); got != tt.want || m.Used() > m.limit {
				t.Errorf("%d descriptors, want %d; %d of %d bytes are used", got, tt.want, m.Used(), m.limit)
			}
		})
	}
}

func TestMemoryFileLeavesAtTheRateOfItsRoute(t *testing.T) {
	s := newFileSite(t, 1, 200_000, NewMemory(8<<20), 1_000_000)
	s.makePopular(t, 0)
	began := time.Now()
	s.Raw(t, "GET /0 HTTP/1.0\r\n\r\n")
	if took := time.Since(began); took < 100*time.Millisecond || s.memory.descriptors.Load() != 1 {
		t.Errorf("a fifth of a second's worth took %v, with %d descriptors", took, s.memory.descriptors.Load())
	}
}
