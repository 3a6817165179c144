package wse

import "bytes"

// An Encoding is what the create suffix chose for a session (protocol.md §6.1).
type Encoding uint8

const (
	Binary       Encoding = iota // /;e/cb
	BinaryMixed                  // /;e/cbm
	Text                         // /;e/ct
	TextMixed                    // /;e/ctm
	Escaped                      // /;e/cte
	EscapedMixed                 // /;e/ctem

	numEncodings
)

var suffixes = [numEncodings]string{"b", "bm", "t", "tm", "te", "tem"}

// parseEncoding finds the encoding of a path element without its first letter.
func parseEncoding(suffix []byte) (Encoding, bool) {
	for e, s := range suffixes {
		if string(suffix) == s {
			return Encoding(e), true
		}
	}
	return 0, false
}

// Mixed reports whether the server distinguishes text from binary messages;
// if not, it sends every message as binary.
func (e Encoding) Mixed() bool { return e&1 == 1 }

// isText reports whether bodies travel as text.
func (e Encoding) isText() bool { return e >= Text }

// Layers are the codings around the frames of one body.
type Layers uint8

const (
	// LayerEscape replaces 00, 0A, 0D and 7F by two bytes.
	LayerEscape Layers = 1 << iota
	// LayerUTF8 writes each byte as the UTF-8 form of U+0000 to U+00FF.
	LayerUTF8
)

// Downstream returns the layers of what the server sends.
func (e Encoding) Downstream() Layers {
	if e >= Escaped {
		return LayerEscape
	}
	return 0
}

// Upstream returns the layers of a client's body. The UTF-8 layer is there
// only when the body says "text/plain; charset=utf-8" in any case and spacing,
// or says nothing (nil); any other type is read as raw bytes (protocol.md §6.4).
func (e Encoding) Upstream(contentType []byte) Layers {
	l := e.Downstream()
	if e.isText() && (contentType == nil || plainUTF8(contentType)) {
		l |= LayerUTF8
	}
	return l
}

func plainUTF8(v []byte) bool {
	t, params, _ := bytes.Cut(v, []byte{';'})
	if !bytes.EqualFold(bytes.TrimSpace(t), []byte("text/plain")) {
		return false
	}
	for start, end := 0, 0; end <= len(params); end++ { // byte by byte, since a call costs as much as a short parameter
		if end < len(params) && params[end] != ';' {
			continue
		}
		if end-start >= len("charset") {
			name, value, _ := bytes.Cut(params[start:end], []byte{'='})
			if bytes.EqualFold(bytes.TrimSpace(name), []byte("charset")) {
				return bytes.EqualFold(bytes.Trim(bytes.TrimSpace(value), `"`), []byte("utf-8"))
			}
		}
		start = end + 1
	}
	return false
}
