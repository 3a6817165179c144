package resume

import (
	"bytes"
	"strconv"

	"github.com/kzfast/kzfast/wsproto"
)

// A control message is a text frame of controlMark, a letter, a tag and fields behind blanks. The tag is the secret, or
// the client's word for as long as the client has not been shown or asked for the secret. A backend knows neither.
const controlMark = "\uf0ff"

// The letters of control messages.
const (
	letterGreeting = 'S' // SECRET ID WINDOW GRACE_MS
	letterPrompt   = 'R' // [SILENCE_MS]; asks a returning client for its secret
	letterContinue = 'C' // ATTEMPT COUNT from the client; COUNT from us
	letterAck      = 'A' // COUNT, and from us [NEXT_BYTES]
	letterQuery    = 'Q' // COUNT, and asks for an acknowledgement
	letterEnd      = 'E' // CODE REASON; counted and resent like a message
	letterLost     = 'X' // CODE REASON
)

// maxControl bounds a control message. The longest has a close reason of 123 bytes.
const maxControl = 256

// A control is a control message of a client.
type control struct {
	letter byte
	secret Secret
	fields []byte
}

// parseControl reports false if f does not look like a control message. The caller checks the secret.
func parseControl(f *wsproto.Frame) (c control, ok bool) {
	const tagAt = len(controlMark) + 1
	p := f.Data
	if len(p) <= tagAt+tokenLen || p[0] != controlMark[0] || len(p) > maxControl || f.Op != wsproto.OpText || !f.Fin || !f.Whole() {
		return c, false
	}
	c.secret, ok = parseToken(p[tagAt : tagAt+tokenLen])
	c.letter, c.fields = p[tagAt-1], p[tagAt+tokenLen+1:]
	return c, ok && string(p[:len(controlMark)]) == controlMark && p[tagAt+tokenLen] == ' '
}

// counts reads the fields of a client's C.
func (c *control) counts() (attempt, count uint64, ok bool) {
	first, second, _ := bytes.Cut(c.fields, []byte{' '})
	attempt, hasAttempt := parseCount(first)
	count, ok = parseCount(second)
	return attempt, count, ok && hasAttempt
}

// firstApplicationCode is the lowest close code that RFC 6455 §7.4.2 leaves to others.
const firstApplicationCode = 3000

// maxReason is the room for a reason in a Close frame (RFC 6455 §5.5).
const maxReason = 123

// closeCode reads the fields of an E. A code that no Close frame may carry counts as none.
func (c *control) closeCode() (wsproto.Code, []byte) {
	number, reason, _ := bytes.Cut(c.fields, []byte{' '})
	n, err := strconv.ParseUint(string(number), 10, 16)
	if code := wsproto.Code(n); err == nil && code.Sendable() && len(reason) <= maxReason {
		return code, reason
	}
	return wsproto.CodeNoStatus, nil
}

func appendWordTag(dst []byte, letter byte, word []byte) []byte {
	return append(append(append(dst, controlMark...), letter), word...)
}

func appendSecretTag(dst []byte, letter byte, secret *Secret) []byte {
	return secret.append(append(append(dst, controlMark...), letter))
}

func appendNumber(dst []byte, n uint64) []byte { return strconv.AppendUint(append(dst, ' '), n, 10) }

func appendCloseCode(dst []byte, code wsproto.Code, reason string) []byte {
	return append(append(appendNumber(dst, uint64(code)), ' '), reason...)
}

func textFrame(p []byte) wsproto.Frame {
	return wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: int64(len(p)), Data: p}
}

// frameCode is the code of the Close frame that goes with an E or X.
func frameCode(code wsproto.Code) wsproto.Code {
	if code.Sendable() {
		return code
	}
	return wsproto.CodeNormal
}

// AppendLost appends the frames that tell the client of the handshake r that its session cannot be found.
func AppendLost(dst []byte, r *Request) []byte {
	text := appendCloseCode(appendWordTag(nil, letterLost, r.Word), wsproto.CodeAbnormal, lostReason)
	return wsproto.AppendClose(wsproto.AppendFrame(dst, wsproto.OpText, text), wsproto.CodeNormal, nil)
}

const lostReason = "session lost"
