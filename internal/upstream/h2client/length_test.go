package h2client

import (
	"strings"
	"testing"
)

func TestBodyMustMatchItsLength(t *testing.T) {
	head := func(r *rig, end bool, length string) { r.headers(1, end, ":status", "200", "content-length", length) }
	data := func(r *rig, end bool) { r.server.WriteData(1, end, []byte("four")) }
	for name, respond := range map[string]func(*rig){
		"short":               func(r *rig) { head(r, false, "1000"); data(r, true) },
		"short with trailers": func(r *rig) { head(r, false, "5"); data(r, false); r.headers(1, true, "grpc-status", "0") },
		"missing":             func(r *rig) { head(r, true, "1") },
		"long":                func(r *rig) { head(r, false, "7"); data(r, false); data(r, true) },
		"unexpected":          func(r *rig) { head(r, false, "0"); data(r, true) },
		"invalid":             func(r *rig) { head(r, false, "-4") },
		"conflicting":         func(r *rig) { r.headers(1, false, ":status", "200", "content-length", "4", "content-length", "5") },
	} {
		r := newCall(t)
		respond(r)
		r.flush()
		if events := r.handler.events; len(events) != 1 || !strings.Contains(events[0], "content-length") {
			t.Errorf("%s: got %q, want an error about the length", name, events)
		}
		if text := r.handler.text.String(); text != "" && text != responseHead && text != responseHead+"000004\r\nfour\r\n" {
			t.Errorf("%s: got %q, want an incomplete response", name, text)
		}
	}
}

func TestLengthWithoutABody(t *testing.T) {
	for _, tt := range []struct{ method, status, want string }{{"HEAD", "200", "Content-Length: 1000\r\n"}, {"GET", "304", ""}, {"GET", "204", ""}} {
		r := newRig(t)
		r.write(tt.method + " / HTTP/1.1\r\n\r\n")
		r.headers(1, true, ":status", tt.status, "content-length", "1000")
		r.wantText("HTTP/1.1 " + tt.status + " \r\n" + tt.want + "\r\n")
		r.wantEvents()
	}
}
