package directory

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A weak tag matches neither If-Match nor If-Range, in any release. So an earlier tag costs at most one full response.
func TestValidatorsOfRelease13(t *testing.T) {
	t.Parallel()
	content := build(1, 5000)
	hash := fnv.New64a()
	testkit.Must(hash.Write(testkit.Must(binary.Append([]byte("app.js"), binary.BigEndian, []int64{int64(len(content)), testMtime.UnixNano()}))))
	old := fmt.Sprintf(`W/"%x"`, hash.Sum(nil))
	_, s := serveCompressing(t, tree(t, map[string]string{"app.js": content}))
	for _, tt := range []struct {
		lines  []string
		status int
		body   string
	}{
		{[]string{"If-None-Match: " + old, "If-Modified-Since: " + mtimeText}, 200, content},
		{[]string{"If-Range: " + old, "Range: bytes=100-"}, 200, content},
		{[]string{"If-Range: " + mtimeText, "Range: bytes=100-"}, 206, content[100:]},
		{[]string{"If-Unmodified-Since: " + mtimeText, "Range: bytes=100-"}, 206, content[100:]},
		{[]string{"If-Modified-Since: " + mtimeText}, 304, ""},
		{[]string{"If-Match: *"}, 200, content},
	} {
		if res, body := fetch(t, s, "GET", "/app.js", append(tt.lines, "Accept-Encoding: identity")...); res.StatusCode != tt.status || body != tt.body {
			t.Errorf("%q: %s with %d bytes", tt.lines, res.Status, len(body))
		}
	}
}

func TestLargeMediaAreNotReadAgainForEachRange(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	h := newHandler(t, Options{Dir: dir})
	for name, wantRead := range map[string]bool{"song.mp3": false, "app.js": true} {
		writeAt(t, filepath.Join(dir, name), build(1, maxKept+100), testMtime.Truncate(time.Second))
		opened := testkit.Must(os.Open(filepath.Join(dir, name)))
		f := h.newFile(name, testkit.Must(stateIn(opened)))
		sum := h.memory.checksum(f, opened)
		check(t, opened.Close()) // so another read gives another sum
		h.memory.sums[f.version.inode%sets].Load().at = time.Now().Add(-time.Minute)
		if isRead := h.memory.checksum(f, opened) != sum; isRead != wantRead {
			t.Errorf("%s is read again after a minute: %v", name, isRead)
		}
	}
}
