package http2

import "bytes"

// BeginBlock reserves space in out for the frame header of a HEADERS frame, and returns its offset as start. If
// *noTable is set, it clears the flag and begins the header block with [NoTable].
func BeginBlock(out []byte, noTable *bool) (_ []byte, start int) {
	start = len(out)
	out = append(out, make([]byte, HeaderLen)...)
	if *noTable {
		*noTable = false
		out = append(out, NoTable)
	}
	return out, start
}

// FinishBlock frames the header block appended since [BeginBlock], as HEADERS and any CONTINUATION frames that it
// needs. end sets END_STREAM.
func FinishBlock(out []byte, start int, stream uint32, end bool) []byte {
	h := Header{Length: len(out) - start - HeaderLen, Type: Headers, Flags: EndHeaders, Stream: stream}
	if end {
		h.Flags |= EndStream
	}
	if h.Length <= MinFrame {
		h.Put(out[start:])
		return out
	}
	rest := bytes.Clone(out[start+HeaderLen+MinFrame:])
	out = out[:start+HeaderLen+MinFrame]
	h.Length, h.Flags = MinFrame, h.Flags&^EndHeaders
	h.Put(out[start:])
	for len(rest) > 0 {
		n := min(len(rest), MinFrame)
		h = Header{Length: n, Type: Continuation, Stream: stream}
		if n == len(rest) {
			h.Flags = EndHeaders
		}
		out = append(h.Append(out), rest[:n]...)
		rest = rest[n:]
	}
	return out
}
