package download

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func openLocal(t *testing.T, name string) *os.File {
	t.Helper()
	f := testkit.Must(os.Open(name))
	t.Cleanup(func() { f.Close() })
	if !IsLocal(f) {
		t.Skip("the temporary directory is not on a local file system")
	}
	return f
}

// A restoringSite continues a download as a new process does.
type restoringSite struct{ DownloadSnapshot }

func (s *restoringSite) Serve(v loophttp.RequestContext) loophttp.RequestHandler {
	v.Reply().Status = 200
	v.Stream(s.Left)
	return s.Continue(v, s, nil)
}

func TestRestoredDownloadUsesSendfile(t *testing.T) {
	file := newSite(t, 3*minWindow, nil)
	want := file.content[1000:]
	fd := testkit.Must(unix.Dup(int(openLocal(t, file.path).Fd())))
	server := handlertest.ServeSite(t, &restoringSite{DownloadSnapshot{FD: fd, Offset: 1000, Left: int64(len(want))}})
	if got, err := io.ReadAll(respond(t, bufio.NewReader(server.Dial(t, get))).Body); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s%d bytes, %v", integrity.MarkRead(err), len(got), err)
	}
	testkit.Eventually(t, "the count of sendfile", func() bool { return server.Engine.Stats().ZeroCopyBytes == int64(len(want)) })
}

func TestDownloadsOfASharedFileUseEachOthersPrefetch(t *testing.T) {
	const size = 3 * minWindow
	f := openLocal(t, newSite(t, size, nil).path)
	s := testkit.Must(Share(f))
	defer s.Close()
	wantCached := func(when string, offset int64, want bool) {
		t.Helper()
		d := testkit.Must(s.Download(offset, size-offset))
		defer d.Disconnected()
		if got := d.isCached(); got != want {
			t.Errorf("%s, byte %d counts as cached: %v, want %v", when, offset, got, want)
		}
	}
	wantCached("at first", 0, false)
	s.prefetch(f, 0, minWindow)
	s.prefetch(f, 2*minWindow, minWindow)
	wantCached("with a gap", minWindow-1, true)
	wantCached("with a gap", minWindow, false)
	s.prefetch(f, minWindow, minWindow)
	wantCached("with two windows", 0, true)
	wantCached("with two windows", 2*minWindow-1, true)
	e := s.prefetched.Load()
	e.at = e.at.Add(-2 * windowLife)
	wantCached("later", 0, false)
}
