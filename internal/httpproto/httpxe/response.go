package httpxe

import (
	"bytes"
	"cmp"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

var (
	cacheControl = []byte("Cache-Control")
	contentType  = []byte("Content-Type")
	noCache      = []byte("no-cache")
	plainUTF8    = []byte("text/plain;charset=UTF-8")
)

// Append appends r in the way that via asks for. A wrapped response is the body
// of another one. With [http1.LengthNone] and without a body it ends with the
// inner head: whatever the caller writes next is the body.
func Append(dst []byte, r *http1.Reply, via Via) []byte {
	if via == Plain {
		return r.Append(dst)
	}
	// The outer type and the inner response stand in dst until the outer one has
	// copied them: its head says how long the inner one is.
	start := len(dst)
	var forInner, forOuter [24]http1.Field
	in, out, outerType := forInner[:0], forOuter[:0], plainUTF8
	for _, f := range r.Fields {
		switch {
		case http1.EqualFold(f.Name, "Content-Length"):
		case http1.EqualFold(f.Name, cacheControl) && r.Status != 200:
		case outside(f.Name):
			out = append(out, f)
		default:
			in = append(in, f)
			if http1.EqualFold(f.Name, contentType) {
				dst = appendOuterType(dst[:start], f.Value, via)
				outerType = dst[start:]
			}
		}
	}
	out = append(out, http1.Field{Name: contentType, Value: outerType})
	if r.Status != 200 {
		out = append(out, http1.Field{Name: cacheControl, Value: noCache})
	}
	// A client that cuts the status line at its blanks always finds a reason.
	reason := cmp.Or(r.Reason, http1.ReasonPhrase(r.Status), "Status")
	inner := http1.Reply{Status: r.Status, Reason: reason, Fields: in, Body: r.Body, Length: http1.LengthNone}
	outer := http1.Reply{Status: 200, Fields: out, Cookies: r.Cookies, Date: r.Date, Server: r.Server, Length: http1.LengthSorted, Head: r.Head}
	if r.Status == 404 {
		outer.Status, outer.Reason = 404, r.Reason
	}
	if r.Length == http1.LengthNone {
		outer.Length = http1.LengthNone
	}
	body := len(dst)
	dst = inner.Append(dst)
	end := len(dst)
	outer.Body = dst[body:]
	dst = outer.Append(dst)
	return append(dst[:start], dst[end:]...)
}

var outsideNames = []string{
	"Cache-Control", "Connection", "Content-Encoding", "Date", "ETag", "Last-Modified", "Pragma", "Server", "Set-Cookie",
	"Transfer-Encoding", "X-Accel-Buffering", "X-Content-Type-Options",
}

// outside reports whether a header of the inner response is moved to the
// outer head (protocol.md §1.9); all others stay inside.
func outside(name []byte) bool {
	return http1.HasPrefix(name, "Access-Control-") || http1.IsOneOf(name, outsideNames...)
}

// appendOuterType maps the inner Content-Type to the outer one. The parameter
// list of a kept text/plain loses its spaces, as the original prints it.
func appendOuterType(dst, inner []byte, via Via) []byte {
	t, params := splitType(inner)
	switch {
	case http1.EqualFold(t, "text/plain"):
		c := charsetOf(params)
		if http1.IsOneOf(c, "ascii", "utf-8", "windows-1252") {
			return append(append(dst, "text/plain;charset="...), c...)
		}
		return append(dst, "text/plain"...)
	case via == Bridge && http1.EqualFold(t, "text/event-stream"):
		return append(dst, "text/event-stream"...)
	case http1.HasPrefix(t, "text/"):
		return append(dst, "text/plain"...)
	}
	return append(dst, "application/octet-stream"...)
}

// splitType cuts a Content-Type value into its media type and the rest, which
// is empty or starts with a semicolon.
func splitType(v []byte) (mediaType, params []byte) {
	if i := bytes.IndexByte(v, ';'); i >= 0 {
		return bytes.TrimSpace(v[:i]), v[i:]
	}
	return bytes.TrimSpace(v), nil
}

func charsetOf(params []byte) []byte {
	for len(params) > 0 {
		p := params[1:]
		end := bytes.IndexByte(p, ';')
		if end < 0 {
			end = len(p)
		}
		name, value, ok := bytes.Cut(p[:end], []byte{'='})
		if ok && http1.EqualFold(bytes.TrimSpace(name), "charset") {
			return bytes.Trim(bytes.TrimSpace(value), `"`)
		}
		params = p[end:]
	}
	return nil
}
