package load

import (
	"compress/gzip"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/net/http2/hpack"
)

func TestBrowserIndexesAllButThePath(t *testing.T) {
	const path = "/app/items/17?tab=reviews"
	for cookies, fits := range map[int]bool{400: true, 4000: false} {
		e, decoder := (&Browser{Cookies: cookies}).newEncoder(1, "example.com", ""), hpack.NewDecoder(4096, nil)
		if _, err := decoder.DecodeFull(e.encode(path)); err != nil {
			t.Fatal(err)
		}
		block := e.encode(path)
		got, err := decoder.DecodeFull(block)
		if err != nil || got[3].Value != path || len(got) != 16+cookies/cookieBytes {
			t.Fatalf("got %v, %v", got, err)
		}
		if indexed := len(block) == len(got)+1+int(hpack.HuffmanEncodeLength(path)); indexed != fits {
			t.Errorf("%d bytes of cookies: a repeated request of %d fields has %d bytes", cookies, len(got), len(block))
		}
	}
}

func TestBrowsersVerifyResponses(t *testing.T) {
	page := strings.Repeat("x", 2000)
	echo := func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }
	compressed := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			io.WriteString(z, text)
			z.Close()
		}
	}
	for name, c := range map[string]struct {
		browser Browser
		handler http.HandlerFunc
		want    string
	}{
		"posts beyond the window": {Browser{Body: 2000, Prime: 600}, echo, ""},
		"short":                   {Browser{Body: 1999}, echo, "wrong content"},
		"compressed":              {Browser{Compressed: true}, compressed(page), ""},
		"compressed wrongly":      {Browser{Compressed: true}, compressed(page + "y"), "wrong content"},
		"not compressed":          {Browser{Body: 2000, Compressed: true}, echo, "Content-Encoding"},
		"not found":               {Browser{}, http.NotFound, "want 200"},
	} {
		t.Run(name, func(t *testing.T) {
			s := httptest.NewUnstartedServer(c.handler)
			s.EnableHTTP2 = true
			s.StartTLS()
			defer s.Close()
			o := Options{Mode: Browse, Kind: "h2", URL: s.URL + "/*", Conns: 1, Depth: 6, Browser: &c.browser, Next: func(*Result) bool { return false },
				Cert: filepath.Join(t.TempDir(), "cert"), Page: filepath.Join(t.TempDir(), "page")}
			os.WriteFile(o.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600)
			os.WriteFile(o.Page, []byte(page), 0o600)
			if r := verify(t, o, c.want); c.want == "" && r.Messages < 6 {
				t.Errorf("got %d responses, want at least 6", r.Messages)
			}
		})
	}
}
