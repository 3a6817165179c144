package load

import (
	"compress/gzip"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

func TestRoundsOfPagesVerifyEveryResponse(t *testing.T) {
	var page []byte
	for i := 0; len(page) < 600_000; i++ { // more than one read
		page = strconv.AppendInt(page, int64(i), 36)
	}
	wrong := append(page[:len(page)-1:len(page)-1], '!')
	file := filepath.Join(t.TempDir(), "page")
	if err := os.WriteFile(file, page, 0o600); err != nil {
		t.Fatal(err)
	}
	plain := func(body []byte) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", strconv.Itoa(len(page)))
			w.Write(body)
		}
	}
	compressed := func(body []byte) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Encoding", r.Header.Get("Accept-Encoding"))
			z, _ := gzip.NewWriterLevel(w, gzip.HuffmanOnly)
			z.Write(body)
			z.Close()
		}
	}
	redirect := func(to string, headers ...string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			w.Header()["Connection"] = headers
			http.Redirect(w, r, to, http.StatusFound)
		}
	}
	for _, c := range []struct {
		name, want string
		gzip       bool
		location   string
		serve      http.HandlerFunc
	}{
		{name: "large", serve: plain(page)},
		{name: "last byte wrong", want: "came at byte", serve: plain(wrong)},
		{name: "cut short", want: "1 bytes early", serve: plain(page[:len(page)-1])},
		{name: "compressed", gzip: true, serve: compressed(page)},
		{name: "compressed wrongly", want: "were decompressed to", gzip: true, serve: compressed(wrong)},
		{name: "not compressed", want: "want 200 and gzip", gzip: true, serve: plain(page)},
		{name: "redirect", location: "/there", serve: redirect("/there")},
		{name: "redirect that closes", location: "/there", serve: redirect("/there", "close")},
		{name: "redirect elsewhere", want: `location "/else"`, location: "/there", serve: redirect("/else")},
	} {
		t.Run(c.name, func(t *testing.T) {
			var served atomic.Int64
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { served.Add(1); c.serve(w, r) }))
			defer server.Close()
			o := short(Page, strings.TrimPrefix(server.URL, "http://"))
			o.Page, o.Gzip, o.Location = file, c.gzip, c.location
			rounds, counted := 0, int64(o.Conns) // one response opens each connection
			o.Next = func(r *Result) bool { rounds++; counted += r.Messages; return rounds < 3 }
			if verify(t, o, c.want); c.want == "" && (rounds != 3 || counted != served.Load()) {
				t.Errorf("%d rounds counted %d of %d responses", rounds, counted, served.Load())
			}
		})
	}
}
