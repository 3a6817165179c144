package kaazing

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/kaazing/cookies"
)

// serveCookies answers the cookie helper below <accept>/;api/ (protocol.md
// §1.10).
func (h *extension) serveCookies(req *front.Request) front.Outcome {
	body, then, ok := req.ReadBody()
	if ok {
		then, ok = req.Admit(front.Intent{})
	}
	if !ok {
		return then
	}
	op := cookies.OpOf(req.Resolved().Path)
	if optionsOf(req.Route()).NoCookieAPI {
		op = cookies.Unknown
	}
	from := cookies.Sender{Page: cookies.InBrowser(req.Head), Foreign: req.Origin != nil && !ofHost(req.Origin, req.Resolved().Authority), Path: req.Head.RawPath}
	req.Head.Each("Cookie", func(line []byte) bool {
		from.Cookies = append(from.Cookies, line)
		return true
	})
	cookies.Answer(req.Reply(), op, &from, h.contentType(req), body)
	return front.Answered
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
func (h *extension) cookiePreflight(req *front.Request) front.Outcome {
	h.url = req.AppendBase(h.url[:0])
	var cookie []byte
	if !optionsOf(req.Route()).NoCookieAPI && !cookies.InBrowser(req.Head) {
		cookie = req.Header("Cookie")
	}
	cookies.Preflight(req.Reply(), h.url, cookie)
	return front.Answered
}
