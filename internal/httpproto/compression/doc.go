// Package compression negotiates, describes and produces compressed HTTP responses (RFC 9110 §8.4).
//
// A body is compressed in pieces that share no encoder state. Each piece can be decoded as soon as it arrives, and
// between pieces a response needs only a [Stream] of a few bytes. So one [Encoder] serves a whole event loop, and
// another process can continue the body. An optional [History] lets short pieces shrink too.
//
//	gzip   header │ deflate blocks, sync flush │ …  │ empty last block, CRC-32, size
//	zstd   header │ block                      │ …  │ empty last block
//
// The pieces form one gzip member or one zstd frame, because many clients silently drop whatever follows the first.
//
//	offer := compression.Negotiate(request.Headers())
//	fields, coding := offer.Respond(status, fields, length)
//	s := compression.Stream{Coding: coding}
//	out = encoder.Append(out, &s, piece) // any number of times
//	out = s.AppendEnd(out)
package compression
