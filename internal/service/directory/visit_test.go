package directory

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// A visit is a request as an event loop has it, whose client reads when the test says so.
type visit struct {
	loophttp.RequestContext // for what no directory asks
	loop                    *looptest.Loop[session.Transport]
	worker                  *session.Worker
	r                       http1.Request
	request                 session.Request
	reply                   http1.Reply

	status int
	head   http.Header
	body   bytes.Buffer
	room   int    // bytes until Congested
	over   string // "answered" or "cut"
}

func newVisit(t *testing.T, method, path string, head map[string]string) *visit {
	t.Helper()
	text := method + " " + path + " HTTP/1.1\r\nHost: a\r\n"
	for k, v := range head {
		text += k + ": " + v + "\r\n"
	}
	l := &looptest.Loop[session.Transport]{Time: testNow, Posted: make(chan func(), 1)}
	v := &visit{loop: l, worker: session.NewWorker(l, 0, 0), head: make(http.Header), room: 1 << 30}
	if n, err := v.r.Parse([]byte(text+"\r\n"), http1.Limits{}); err != nil {
		v.over = "refused by the parser"
	} else if n == 0 {
		t.Fatal("the request has no end")
	}
	return v
}

func (v *visit) Request() *session.Request {
	v.request = session.Request{Head: &v.r, Method: v.r.Method, Path: v.r.RawPath, Query: v.r.RawQuery}
	return &v.request
}
func (v *visit) Worker() *session.Worker    { return v.worker }
func (v *visit) RemoteAddr() netip.AddrPort { return netip.AddrPort{} }
func (v *visit) Reply() *http1.Reply        { return &v.reply }
func (v *visit) Congested() bool            { return v.body.Len() >= v.room }
func (v *visit) Write(p []byte)             { v.body.Write(p) }
func (v *visit) End()                       { v.over = "answered" }
func (v *visit) Cut()                       { v.over = "cut" }

func (v *visit) Respond(status int, _ []byte, lines []http1.Field, _ bool) {
	v.status = status
	for _, l := range lines {
		v.head[string(l.Name)] = append(v.head[string(l.Name)], string(l.Value))
	}
}

func (v *visit) SendReply() {
	r := &v.reply
	v.Respond(r.Status, nil, r.Fields, false)
	if r.Length != http1.LengthNone {
		v.head.Set("Content-Length", fmt.Sprint(len(r.Body)))
	}
	v.Write(r.Body)
	v.End()
}

// goes has h answer v, and returns how it did so at last.
func (v *visit) goes(h *Handler) string {
	if v.over != "" {
		return v.over
	}
	if visitor := h.Serve(v); visitor == nil {
		v.SendReply()
	} else {
		visitor.Body(nil, true)
	}
	for v.over == "" {
		(<-v.loop.Posted)()
	}
	return v.over
}

func (v *visit) Room() int                                 { return max(v.room-v.body.Len(), 0) * maxWhole }
func (v *visit) SetRequestHandler(loophttp.RequestHandler) {}
func (v *visit) SendFile(int, int64, int) (int, error)     { return 0, errors.ErrUnsupported }
func (v *visit) Stream(length int64) {
	v.Respond(v.reply.Status, nil, v.reply.Fields, false)
	v.head.Set("Content-Length", fmt.Sprint(length))
}

// alike has h answer a request on a loop, often enough that the file is in memory, and compares with
// what ServeHTTP responds.
func alike(t *testing.T, h *Handler, want *httptest.ResponseRecorder, method, path string, head map[string]string) {
	t.Helper()
	for range 3 {
		v := newVisit(t, method, path, head)
		if v.goes(h) != "answered" {
			continue
		}
		body, lines := want.Body.Bytes(), maps.Clone(want.Header())
		if method == http.MethodHead {
			body = v.body.Bytes()
		}
		for _, own := range []string{"Date", "Server"} {
			delete(lines, own)
			delete(v.head, own)
		}
		if lines["Content-Length"] == nil {
			delete(v.head, "Content-Length")
		}
		maps.DeleteFunc(lines, func(_ string, values []string) bool { return values == nil })
		if v.status != want.Code || !bytes.Equal(v.body.Bytes(), body) || !maps.EqualFunc(v.head, lines, slices.Equal) {
			t.Errorf("%s %s %v: the loop says %d %v %.80q, net/http %d %v %.80q",
				method, path, head, v.status, v.head, v.body.Bytes(), want.Code, lines, body)
		}
	}
}

// A kept file is in memory when it has been asked for twice.
func keptFile(t *testing.T, h *Handler, path string) *cacheEntry {
	t.Helper()
	for range 2 {
		newVisit(t, "GET", path, nil).goes(h)
	}
	return h.memory.find(h, []byte(path))
}

func TestChangesShowAtOnce(t *testing.T) {
	base := tree(t, map[string]string{"a.txt": "old", "dir/b.txt": "old", "new/b.txt": "new"})
	check(t, os.Symlink("dir", filepath.Join(base, "link")))
	h := newHandler(t, Options{Dir: base})
	in := func(name string) string { return filepath.Join(base, name) }
	for _, tt := range []struct {
		name, path string
		change     func() error
		want       string
	}{
		{"written", "/a.txt", func() error { return os.WriteFile(in("a.txt"), []byte("new"), 0o644) }, "new"},
		{"written, as old as before", "/a.txt", func() error {
			if err := os.WriteFile(in("a.txt"), []byte("two"), 0o644); err != nil {
				return err
			}
			return os.Chtimes(in("a.txt"), testMtime, testMtime)
		}, "two"},
		{"replaced", "/a.txt", func() error { return os.Rename(in("new/b.txt"), in("a.txt")) }, "new"},
		{"removed", "/a.txt", func() error { return os.Remove(in("a.txt")) }, "404"},
		{"behind another link", "/link/b.txt", func() error {
			check(t, os.Remove(in("link")))
			check(t, os.WriteFile(in("new/b.txt"), []byte("new"), 0o644))
			return os.Symlink("new", in("link"))
		}, "new"},
		{"in a directory that is elsewhere now", "/dir/b.txt", func() error {
			away := filepath.Join(t.TempDir(), "dir")
			check(t, os.Rename(in("dir"), away))
			return os.Symlink(away, in("dir"))
		}, "404"},
	} {
		k := keptFile(t, h, tt.path)
		if k == nil {
			t.Errorf("%s: the file is not in memory", tt.name)
			continue
		}
		time.Sleep(10 * time.Millisecond) // a step of the clock for changes
		check(t, tt.change())
		v := newVisit(t, "GET", tt.path, nil)
		v.goes(h)
		if got := v.body.String(); got != tt.want && !strings.Contains(got, tt.want+" ") {
			t.Errorf("%s: got %q, want %s", tt.name, got, tt.want)
		}
	}
}

// Files that are mounted into containers are links to links, of which one is exchanged.
func TestKeptBehindLinks(t *testing.T) {
	for _, follow := range []bool{false, true} {
		base := tree(t, map[string]string{"..one/a.txt": "1", "..two/a.txt": "2"})
		check(t, os.Symlink("..one", filepath.Join(base, "..data")))
		check(t, os.Symlink("..data/a.txt", filepath.Join(base, "a.txt")))
		h := newHandler(t, Options{Dir: base, FollowLinks: follow})
		if keptFile(t, h, "/a.txt") == nil {
			t.Errorf("follow %v: the file is not in memory", follow)
		}
		check(t, os.Symlink("..two", filepath.Join(base, "next")))
		check(t, os.Rename(filepath.Join(base, "next"), filepath.Join(base, "..data")))
		v := newVisit(t, "GET", "/a.txt", nil)
		if v.goes(h); v.body.String() != "2" {
			t.Errorf("follow %v: got %q behind the exchange", follow, v.body.String())
		}
	}
}

// What was written without a trace shows after a while.
func TestKeptFilesAreReadAgain(t *testing.T) {
	h := newHandler(t, Options{Dir: tree(t, map[string]string{"a.txt": "new"})})
	k := keptFile(t, h, "/a.txt")
	copy(k.content, "old")
	k.read.Add(-int64(maxAge + time.Second))
	for _, want := range []string{"new", "new"} {
		v := newVisit(t, "GET", "/a.txt", nil)
		if v.goes(h); v.body.String() != want {
			t.Errorf("got %q, want %q", v.body.String(), want)
		}
	}
}

// What may still be written to is read for each request: no later change might show in its times.
func TestFreshFilesAreNotKept(t *testing.T) {
	m := NewMemory(1 << 20)
	h := newHandler(t, Options{Dir: tree(t, map[string]string{"a.txt": "new"}), Memory: m})
	if keptFile(t, h, "/a.txt") != nil {
		t.Error("a file that has just been written is in memory")
	}
	m.quiet = 0
	if keptFile(t, h, "/a.txt") == nil {
		t.Error("a file is not in memory")
	}
}

// A client that reads slowly gets a longer file in pieces, and the memory knows that it is in use.
func TestSlowReaderOfKeptFile(t *testing.T) {
	content := strings.Repeat("0123456789abcdef", 20<<10)
	base := tree(t, map[string]string{"a.txt": content, "b.txt": "b"})
	h := newHandler(t, Options{Dir: base})
	keptFile(t, h, "/a.txt")
	for _, leaves := range []bool{false, true} {
		v := newVisit(t, "GET", "/a.txt", nil)
		v.room = 1
		s := h.Serve(v)
		s.Body(nil, true)
		if v.body.Len() != maxWhole || v.over != "" {
			t.Fatalf("%d bytes wait for the client, want %d", v.body.Len(), maxWhole)
		}
		h.memory.drop(h.memory.find(h, []byte("/a.txt")))
		if h.memory.Used() < int64(len(content)) {
			t.Error("the memory has forgotten a file that is being sent")
		}
		for v.room = v.body.Len() + 1; !leaves && v.over == ""; v.room = v.body.Len() + 1 {
			s.Drained()
		}
		if leaves {
			s.Disconnected()
		} else if v.body.String() != content {
			t.Errorf(integrity.Marker+"got %d bytes, want %d", v.body.Len(), len(content))
		}
		if h.memory.Used() != 0 {
			t.Errorf("%d bytes are in use behind the last client", h.memory.Used())
		}
		keptFile(t, h, "/a.txt")
	}
}

func TestMemoryIsBounded(t *testing.T) {
	files := map[string]string{}
	for i := range 300 {
		files[fmt.Sprintf("%d.txt", i)] = strings.Repeat("x", 1000)
	}
	m := NewMemory(100_000)
	m.quiet = 0
	h := newHandler(t, Options{Dir: tree(t, files), Memory: m})
	for i := range 300 {
		keptFile(t, h, fmt.Sprintf("/%d.txt", i))
		keptFile(t, h, "/0.txt")
		if used := m.Used(); used > 100_000 || i > 100 && used < 50_000 {
			t.Fatalf("%d bytes are in use after %d files", used, i)
		}
	}
	if m.find(h, []byte("/0.txt")) == nil {
		t.Error("the file that is asked for most is not in memory")
	}
}

func TestAllocationsOfKeptFile(t *testing.T) {
	h := newHandler(t, Options{Dir: tree(t, map[string]string{"a.txt": "abc"})})
	keptFile(t, h, "/a.txt")
	v := newVisit(t, "GET", "/a.txt", map[string]string{"Accept": "*/*"})
	v.reply.Fields = make([]http1.Field, 0, 8)
	if n := testing.AllocsPerRun(100, func() {
		v.reply.Reset()
		if h.Serve(v) != nil {
			t.Fatal("not answered at once")
		}
	}); n > 1 { // the name of the file for the kernel
		t.Errorf("%v allocations", n)
	}
}
