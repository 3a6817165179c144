package directory

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var siblingCodings = []compression.Coding{compression.Gzip, compression.Zstd, compression.Brotli}

// precompress returns content as a build tool would compress it.
func precompress(coding compression.Coding, content string) string {
	var out bytes.Buffer
	var w io.WriteCloser
	switch coding {
	case compression.Gzip:
		w = gzip.NewWriter(&out)
	case compression.Zstd:
		w = testkit.Must(zstd.NewWriter(&out, zstd.WithZeroFrames(true)))
	default:
		w = brotli.NewWriterLevel(&out, 1)
	}
	io.WriteString(w, content)
	w.Close()
	return out.String()
}

func TestRollbackWithdrawsThePrecompressedFile(t *testing.T) {
	t.Parallel()
	for _, coding := range siblingCodings {
		for _, size := range []int{100, 3 * maxWhole, maxCachedSize + 100} {
			dir, accept := t.TempDir(), "Accept-Encoding: "+coding.String()
			original := filepath.Join(dir, "app.js")
			withdrawn := precompress(coding, build(2, size))
			writeAt(t, original, build(2, size), testMtime.Add(time.Hour))
			writeAt(t, original+extensions[coding], withdrawn, testMtime.Add(time.Hour))
			h, s := serveCompressing(t, dir)
			awaitVerdicts := func() {
				fetch(t, s, "HEAD", "/app.js", accept)
				h.options.Verifier.awaitPending()
			}
			awaitVerdicts()
			var tag string
			for range 3 { // the last time from memory
				res, body := fetch(t, s, "GET", "/app.js", accept)
				if tag = res.Header.Get("ETag"); body != withdrawn {
					t.Fatalf("%s, %d bytes: the precompressed file is not served: %v", coding, size, res.Header)
				}
			}

			writeAt(t, original, build(1, size), testMtime)
			for range 3 {
				res, body := fetch(t, s, "GET", "/app.js", accept, "If-None-Match: "+tag)
				if res.StatusCode != http.StatusOK || decoded(t, res, body) != build(1, size) {
					t.Errorf("%s, %d bytes: after the rollback, got %s with other content: %v", coding, size, res.Status, res.Header)
				}
				if _, body := fetch(t, s, "GET", "/app.js", accept, "Range: bytes=10-"); body != build(1, size)[10:] {
					t.Errorf("%s, %d bytes: after the rollback, a range has other content", coding, size)
				}
				awaitVerdicts()
			}

			rebuilt := precompress(coding, build(1, size))
			writeAt(t, original+extensions[coding], rebuilt, time.Unix(1, 0))
			awaitVerdicts()
			if res, body := fetch(t, s, "GET", "/app.js", accept); body != rebuilt {
				t.Errorf("%s, %d bytes: a precompressed file with an old time is not served: %v", coding, size, res.Header)
			}
		}
	}
}

// decoded returns the body of res without its content coding.
func decoded(t *testing.T, res *http.Response, body string) string {
	t.Helper()
	for _, coding := range siblingCodings {
		if res.Header.Get("Content-Encoding") == coding.String() {
			r := testkit.Must(newDecoder(coding, strings.NewReader(body)))
			defer r.Close()
			return string(testkit.Must(io.ReadAll(r)))
		}
	}
	return body
}

// awaitPending returns when the comparisons that have begun are over.
func (v *Verifier) awaitPending() {
	v.mu.Lock()
	pending := slices.Collect(maps.Values(v.pending))
	v.mu.Unlock()
	for _, c := range pending {
		<-c.done
	}
}

func TestOnlyAValidFileWithTheSameContentMatches(t *testing.T) {
	t.Parallel()
	content := build(1, 100_000)
	for _, coding := range siblingCodings {
		valid := precompress(coding, content)
		for name, tt := range map[string]struct {
			original, sibling string
			want              bool
		}{
			"same":             {content, valid, true},
			"both empty":       {"", precompress(coding, ""), true},
			"one byte differs": {build(2, 100_000), valid, false},
			"shorter":          {content + "x", valid, false},
			"longer":           {content[:len(content)-1], valid, false},
			"truncated":        {content, valid[:len(valid)-1], false},
			"trailing junk":    {content, valid + "some junk", false},
			"not compressed":   {content, content, false},
			"empty":            {content, "", false},
		} {
			got, err := decompressesTo(coding, strings.NewReader(tt.sibling), strings.NewReader(tt.original))
			if got != tt.want || err != nil {
				t.Errorf("%s, %s: got %t, %v, want %t", coding, name, got, err, tt.want)
			}
		}
	}
}

// endless yields its text again and again.
type endless struct {
	text string
	read int
}

func (e *endless) Read(p []byte) (int, error) {
	n := copy(p, e.text[e.read%len(e.text):])
	e.read += n
	return n, nil
}

func TestComparisonOfABombStopsAtTheSizeOfTheOriginal(t *testing.T) {
	t.Parallel()
	zeros := strings.Repeat("\x00", 1<<20)
	for _, coding := range []compression.Coding{compression.Gzip, compression.Zstd} { // These allow concatenation.
		bomb := &endless{text: precompress(coding, zeros)}
		if got, err := decompressesTo(coding, bomb, strings.NewReader(zeros)); got || err != nil || bomb.read > 64<<10 {
			t.Errorf("%s: got %t, %v after %d bytes", coding, got, err, bomb.read)
		}
	}
}

func TestPaddedFileIsIgnoredWithOneWarning(t *testing.T) {
	t.Parallel()
	padded := bodies["gzip"] + strings.Repeat(precompress(compression.Gzip, ""), 10_000)
	var log bytes.Buffer
	h := newHandler(t, Options{
		Dir: tree(t, map[string]string{"app.js": "plain", "app.js.gz": padded}), Precompressed: true, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	for range 3 {
		r, w := httptest.NewRequest("GET", "/app.js", nil), httptest.NewRecorder()
		r.Header.Set("Accept-Encoding", "gzip")
		if h.ServeHTTP(w, r); w.Body.String() != "plain" {
			t.Errorf("got %d bytes, want the original", w.Body.Len())
		}
		h.options.Verifier.awaitPending()
	}
	if strings.Count(log.String(), "precompressed file ignored") != 1 || !strings.Contains(log.String(), "app.js.gz") {
		t.Errorf("want one warning that names the file, got %s", &log)
	}
}

func TestSlowComparisonRunsOnceAndDelaysRequestsForASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v Verifier
		var calls atomic.Int32
		finish, large := make(chan struct{}), filePair{original: state{size: maxSummed + 1}}
		slow := func() (bool, error) { calls.Add(1); <-finish; return true, nil }
		began := time.Now()
		var requests sync.WaitGroup
		for range 10 {
			requests.Go(func() { v.verdict(large, slow) })
		}
		requests.Wait()
		if _, isKnown := v.verdict(large, slow); isKnown || time.Since(began) != maxVerifyWait {
			t.Errorf("known: %t after %v, want no result after %v", isKnown, time.Since(began), maxVerifyWait)
		}
		if _, isKnown := v.verdict(filePair{}, func() (bool, error) { return false, errors.New("unreadable") }); isKnown {
			t.Error("an error counts as a result")
		}
		if matches, _ := v.verdict(filePair{}, func() (bool, error) { return true, nil }); !matches {
			t.Error("a small file waits for a large one, or an error is remembered")
		}
		close(finish)
		synctest.Wait()
		if matches, isKnown := v.verdict(large, slow); !matches || !isKnown || calls.Load() != 1 {
			t.Errorf("got %t, %t after %d comparisons, want a match after one", matches, isKnown, calls.Load())
		}
	})
}
