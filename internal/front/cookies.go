package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/cookies"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// cookies answers the cookie helper below <accept>/;api/ (protocol.md
// §1.10).
func (x *exchange) cookies(c *call) outcome {
	w := x.w
	op := cookies.OpOf(c.path)
	if c.route.NoCookieAPI {
		op = cookies.Unknown
	}
	from := cookies.Sender{Page: cookies.InBrowser(c.r), Foreign: c.page != nil && !ofHost(c.page, c.r.Authority), Path: c.r.RawPath}
	c.r.Each("Cookie", func(line []byte) bool {
		from.Cookies = append(from.Cookies, line)
		return true
	})
	cookies.Answer(&w.res.Reply, op, &from, c.contentType(), c.body)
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
func (x *exchange) cookiePreflight(c *call) outcome {
	w := x.w
	w.url = appendBase(w.url[:0], c)
	var cookie []byte
	if !c.route.NoCookieAPI && !cookies.InBrowser(c.r) {
		cookie = c.header("Cookie")
	}
	cookies.Preflight(&w.res.Reply, w.url, cookie)
	return answered
}
