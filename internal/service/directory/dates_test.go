package directory

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
)

var buildDate = time.Date(2020, time.March, 1, 12, 0, 0, 0, time.UTC)

// serveFilm returns a function that requests /film.mp4 in dir, and expects a status.
func serveFilm(t *testing.T, dir string) func(status int, lines ...string) http.Header {
	h := newHandler(t, Options{Dir: dir, Memory: NewMemory(1 << 20), Ranges: true, Dates: new(Dates)})
	server := handlertest.Serve(t, &front.Route{Handler: h})
	return func(status int, lines ...string) http.Header {
		t.Helper()
		res, _ := fetch(t, server, "GET", "/film.mp4", lines...)
		if res.StatusCode != status {
			t.Errorf("%q: got %d, want %d", lines, res.StatusCode, status)
		}
		return res.Header
	}
}

func TestRollbackIsNoticedByItsOlderDate(t *testing.T) {
	t.Parallel()
	older, newer, current := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "current")
	writeAt(t, filepath.Join(older, "film.mp4"), build(1, 5000), buildDate)
	writeAt(t, filepath.Join(newer, "film.mp4"), build(2, 5000), buildDate.Add(time.Hour))
	link := func(release string) {
		if err := os.Symlink(release, current+".new"); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(current+".new", current); err != nil {
			t.Fatal(err)
		}
	}
	link(newer)
	get := serveFilm(t, current)
	since := "If-Modified-Since: " + get(200).Get("Last-Modified")
	get(304, since)
	link(older)
	get(200, since)
}

func TestDateOfARebuiltFileValidatesNothing(t *testing.T) {
	t.Parallel()
	for _, size := range []int{5000, maxCachedSize + 100} { // read by a loop, and by a goroutine
		dir := t.TempDir()
		film := filepath.Join(dir, "film.mp4")
		writeAt(t, film, build(1, size), buildDate)
		get := serveFilm(t, dir)
		date := get(200).Get("Last-Modified")
		writeAt(t, film, build(1, size), buildDate) // the same content again is no other version
		get(206, "Range: bytes=100-", "If-Range: "+date)
		writeAt(t, film, build(2, size), buildDate)
		for range 2 {
			get(200, "Range: bytes=100-", "If-Range: "+date)
			get(200, "If-Modified-Since: "+date)
		}
		writeAt(t, film, build(3, size), buildDate.Add(time.Hour))
		get(206, "Range: bytes=100-", "If-Range: "+get(200).Get("Last-Modified"))
	}
}

// A member that has never seen the earlier build can tell only by the tag.
func TestDownloadResumesByTag(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeAt(t, filepath.Join(dir, "film.mp4"), build(1, 5000), buildDate)
	resume := []string{"Range: bytes=100-", "If-Range: " + serveFilm(t, dir)(200).Get("ETag")}
	serveFilm(t, dir)(206, resume...)
	writeAt(t, filepath.Join(dir, "film.mp4"), build(2, 5000), buildDate)
	serveFilm(t, dir)(200, resume...)
}

func TestFutureDateIsSentAsNow(t *testing.T) {
	t.Parallel()
	for _, size := range []int{5000, maxCachedSize + 100} {
		dir := t.TempDir()
		writeAt(t, filepath.Join(dir, "film.mp4"), build(1, size), time.Date(2200, time.January, 1, 0, 0, 0, 0, time.UTC))
		get := serveFilm(t, dir)
		head := get(200)
		if sent := head.Get("Last-Modified"); sent != handlertest.Date {
			t.Errorf("%d bytes: got Last-Modified %v, want %s", size, sent, handlertest.Date)
		}
		get(304, "If-None-Match: "+head.Get("ETag"))
		get(206, "Range: bytes=100-", "If-Range: "+head.Get("ETag"))
	}
}
