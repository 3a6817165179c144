package directory

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestDownloadWithoutADateResumesByItsTag(t *testing.T) {
	t.Parallel()
	for _, size := range []int{5000, maxCachedSize + 100} {
		dir, nixTime := t.TempDir(), time.Unix(1, 0)
		for _, name := range []string{"film.mp4", "app.js", "game.data", "game.data.br"} {
			writeAt(t, filepath.Join(dir, name), build(1, size), nixTime)
		}
		a := newApp(t, dir, 1<<20)
		resume := func(condition string, want int) {
			t.Helper()
			res, body, _ := a.get(t, "/film.mp4", "gzip", "Range: bytes=100-", condition)
			if res.StatusCode != want || want == 206 && body != build(1, size)[100:] {
				t.Errorf("%d bytes, %s: %s with %d bytes, want %d", size, condition, res.Status, len(body), want)
			}
		}
		first, _, _ := a.get(t, "/film.mp4", "gzip")
		tag := first.Header.Get("ETag")
		resume("If-Range: "+tag, 206)
		resume("If-Match: "+tag, 206)
		resume("If-None-Match: "+tag, 304)
		resume("If-Range: W/"+tag, 200)
		resume("If-Match: W/"+tag, 412)
		resume("If-None-Match: W/"+tag, 304)
		writeAt(t, filepath.Join(dir, "film.mp4"), build(2, size), nixTime)
		resume("If-Range: "+tag, 200)
		resume("If-Match: "+tag, 412)
		for _, path := range []string{"/app.js", "/game.data"} {
			if tag := tagOf(t, a.Handler, path); !strings.HasPrefix(tag, "W/") {
				t.Errorf("%s may be sent compressed, but has the strong tag %s", path, tag)
			}
		}
	}
}
