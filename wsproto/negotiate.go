package wsproto

import (
	"errors"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

const (
	deflateName = "permessage-deflate"
	serverReset = "server_no_context_takeover"
	clientReset = "client_no_context_takeover"
	serverBits  = "server_max_window_bits"
	clientBits  = "client_max_window_bits"

	// IndependentDeflate is the element of Sec-WebSocket-Extensions that forbids context takeover in both directions,
	// so that each message can be decompressed by itself. It serves as an offer and as an answer.
	IndependentDeflate = deflateName + "; " + serverReset + "; " + clientReset

	// maxOffers is how many elements of a client's list of extensions are read. Browsers send one.
	maxOffers = 256
	// maxForwardedOffers is how many offers of permessage-deflate a proxy passes on.
	maxForwardedOffers = 8
)

// DeflateTerms are the parameters of one permessage-deflate element (RFC 7692 §7.1). The zero value is
// [IndependentDeflate].
type DeflateTerms struct {
	// ServerContext and ClientContext are set if that side's messages may refer to its earlier ones.
	ServerContext, ClientContext bool
	// ServerBits and ClientBits limit that side's window to 2^8 to 2^15 bytes. They are 0 if the parameter is absent.
	// ClientBits is -1 if it has no value.
	ServerBits, ClientBits int8
}

// chromeOffer is what Chrome and the browsers that are based on it offer, and chromeTerms is what that means.
const chromeOffer = deflateName + "; " + clientBits

var chromeTerms = DeflateTerms{ServerContext: true, ClientContext: true, ClientBits: -1}

// HasContext reports whether the messages of either side may refer to earlier ones.
func (t DeflateTerms) HasContext() bool { return t.ServerContext || t.ClientContext }

// HasSmallWindow reports whether the server's window is smaller than the 32 KiB that [Deflate] uses.
func (t DeflateTerms) HasSmallWindow() bool { return t.ServerBits != 0 && t.ServerBits != 15 }

// String returns t as an element of Sec-WebSocket-Extensions.
func (t DeflateTerms) String() string {
	switch t { // The usual terms need no allocation.
	case DeflateTerms{}:
		return IndependentDeflate
	case DeflateTerms{ServerContext: true, ClientContext: true}:
		return deflateName
	case chromeTerms:
		return chromeOffer
	}
	b := append(make([]byte, 0, 128), deflateName...)
	if !t.ServerContext {
		b = append(b, "; "+serverReset...)
	}
	if !t.ClientContext {
		b = append(b, "; "+clientReset...)
	}
	return string(appendBits(appendBits(b, serverBits, t.ServerBits), clientBits, t.ClientBits))
}

func appendBits(dst []byte, name string, bits int8) []byte {
	if bits != 0 {
		dst = append(append(dst, "; "...), name...)
	}
	if bits > 0 {
		dst = strconv.AppendInt(append(dst, '='), int64(bits), 10)
	}
	return dst
}

// AcceptDeflate returns the first offer of permessage-deflate that the gateway can serve by itself (RFC 7692 §5.1),
// which is one that allows the window of [Deflate].
func AcceptDeflate(r *http1.Request) (offer DeflateTerms, ok bool) {
	eachDeflateOffer(r, func(t DeflateTerms) bool {
		if ok = !t.HasSmallWindow(); ok {
			offer = t
		}
		return !ok
	})
	return offer, ok
}

// Answer returns the terms on which the gateway accepts the offer t by itself: without context takeover. The limit
// that a client sets for its own window needs no answer, because [Inflate] reads any.
func (t DeflateTerms) Answer() DeflateTerms { return DeflateTerms{ServerBits: t.ServerBits} }

// DeflateOffers returns a client's first valid offers of permessage-deflate as a value of Sec-WebSocket-Extensions, for
// a proxy to pass on. It returns "" if there is none.
func DeflateOffers(r *http1.Request) (list string) {
	n := 0
	eachDeflateOffer(r, func(t DeflateTerms) bool {
		if n++; n > 1 {
			list += ", "
		}
		list += t.String()
		return n < maxForwardedOffers
	})
	return list
}

// eachDeflateOffer calls fn with the offers of permessage-deflate in r until it returns false. It skips an offer with
// an unknown, repeated or misused parameter, and stops at a syntax error.
func eachDeflateOffer(r *http1.Request, fn func(DeflateTerms) bool) {
	const header = "Sec-WebSocket-Extensions"
	if list, _ := r.Header(header); string(list) == chromeOffer && r.Count(header) == 1 {
		fn(chromeTerms)
		return
	}
	offers := 0
	_ = r.EachExtension(header, func(name, params []byte) bool {
		if offers++; offers > maxOffers {
			return false
		}
		if string(name) != deflateName {
			return true
		}
		t, err := deflateParams(params)
		return err != nil || fn(t)
	})
}

var errDeflateParam = errors.New("bad parameter of " + deflateName)

func deflateParams(params []byte) (DeflateTerms, error) {
	t := DeflateTerms{ServerContext: true, ClientContext: true}
	for len(params) > 0 {
		var name, value []byte
		name, value, params = http1.NextParam(params)
		good := false
		switch string(name) {
		case serverReset:
			good, t.ServerContext = t.ServerContext && value == nil, false
		case clientReset:
			good, t.ClientContext = t.ClientContext && value == nil, false
		case serverBits:
			good = t.ServerBits == 0
			t.ServerBits = windowBits(value)
			good = good && t.ServerBits > 0
		case clientBits:
			good = t.ClientBits == 0
			if t.ClientBits = -1; value != nil {
				t.ClientBits = windowBits(value)
			}
			good = good && t.ClientBits != 0
		}
		if !good {
			return t, errDeflateParam
		}
	}
	return t, nil
}

// windowBits reads 8 to 15 without leading zeros; anything else is 0.
func windowBits(v []byte) int8 {
	switch string(v) {
	case "8", "9":
		return int8(v[0] - '0')
	case "10", "11", "12", "13", "14", "15":
		return 10 + int8(v[1]-'0')
	}
	return 0
}
