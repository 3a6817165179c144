package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/cookies"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// cookies answers the cookie helper below <accept>/;api/ (protocol.md
// §1.10).
func (h *wseHandler) cookies(c admitter, req *request) outcome {
	req.form, req.purpose = formPlain, forMessages
	if then, ok := c.admit(req); !ok {
		return then
	}
	w := h.w
	op := cookies.OpOf(req.target.Path)
	if req.route.NoCookieAPI {
		op = cookies.Unknown
	}
	from := cookies.Sender{Page: cookies.InBrowser(req.Head), Foreign: req.Origin != nil && !ofHost(req.Origin, req.target.Authority), Path: req.Head.RawPath}
	req.Head.Each("Cookie", func(line []byte) bool {
		from.Cookies = append(from.Cookies, line)
		return true
	})
	cookies.Answer(&w.res.Reply, op, &from, req.contentType(), req.body)
	return answered
}

// ofHost reports whether a page is of the host that a request is for. Cookies know no ports.
func ofHost(page, authority []byte) bool {
	_, own, _ := bytes.Cut(page, []byte("://"))
	return http1.EqualFold(withoutPort(own), string(withoutPort(authority)))
}

func withoutPort(authority []byte) []byte {
	if i := bytes.LastIndexByte(authority, ':'); i > bytes.LastIndexByte(authority, ']') {
		return authority[:i]
	}
	return authority
}

// cookiePreflight tells the vendor's Java client where it has arrived and what
// cookies it has (protocol.md §5.2). A page does not hear of them: some are HttpOnly.
func (h *wseHandler) cookiePreflight(req *request) outcome {
	w := h.w
	w.url = appendBase(w.url[:0], req)
	var cookie []byte
	if !req.route.NoCookieAPI && !cookies.InBrowser(req.Head) {
		cookie = req.header("Cookie")
	}
	cookies.Preflight(&w.res.Reply, w.url, cookie)
	return answered
}
