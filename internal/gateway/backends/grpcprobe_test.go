package backends

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func framed(message string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
}

func TestHealthMessages(t *testing.T) {
	for service, want := range map[string]string{"": "", "a.B": "\x0a\x03a.B"} {
		if got := healthRequest(service); string(got) != string(framed(want)) {
			t.Errorf("request for %q: got %q", service, got)
		}
	}
	for message, want := range map[string]uint64{
		"":         0,
		"\x08\x01": serving,
		"\x10\x01": 0,
		"\x12\x02\x08\x01\x08\x02\x1d1234\x2112345678": 2,
	} {
		if got, err := parseHealthResponse(framed(message)); got != want || err != nil {
			t.Errorf("%q: got %d, %v; want %d", message, got, err, want)
		}
	}
	for _, body := range [][]byte{nil, []byte("\x01\x00\x00\x00\x02\x08\x01"), framed("\x08\x01")[:6], framed("\x08"), framed("\x12\x05a"), framed("\x0b")} {
		if got, err := parseHealthResponse(body); err == nil {
			t.Errorf("%q: got %d, want an error", body, got)
		}
	}
}

// Whatever precedes it, the last status counts.
func FuzzHealthResponse(f *testing.F) {
	f.Add("\x12\x02\x08\x01\x08\x02")
	f.Fuzz(func(t *testing.T, message string) {
		if _, err := parseHealthResponse(framed(message)); err != nil {
			return
		}
		if got, err := parseHealthResponse(framed(message + "\x08\x03")); got != 3 || err != nil {
			t.Errorf("got %d, %v", got, err)
		}
	})
}

func TestCompressedHealthResponse(t *testing.T) {
	for _, tt := range []struct{ encoding, message, want string }{
		{"gzip", "\x08\x01", "<nil>"},
		{"deflate", "\x08\x01", "<nil>"},
		{"gzip", "\x08\x02", "NOT_SERVING"},
		{"gzip", strings.Repeat("\x08\x01", maxHealthResponse), "no HealthCheckResponse"},
		{"snappy", "\x08\x01", `grpc-encoding "snappy"`},
	} {
		var compressed bytes.Buffer
		var w io.WriteCloser = gzip.NewWriter(&compressed)
		if tt.encoding == "deflate" {
			w = zlib.NewWriter(&compressed)
		}
		io.WriteString(w, tt.message)
		w.Close()
		body := framed(compressed.String())
		body[0] = 1
		err := expectServing(&http.Response{
			StatusCode: http.StatusOK, Header: http.Header{"Grpc-Encoding": {tt.encoding}},
			Body: io.NopCloser(bytes.NewReader(body)), Trailer: http.Header{"Grpc-Status": {"0"}},
		})
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s of %.8q: got %v, want %s", tt.encoding, tt.message, err, tt.want)
		}
	}
}
