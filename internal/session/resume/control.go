package resume

import (
	"bytes"
	"strconv"

	"github.com/kzfast/kzfast/wsproto"
)

// controlMark starts every control message. A control message is a text frame that consists of controlMark, a letter, a
// tag, and fields separated by spaces. The tag is the session's secret, or [Request.Word] until the client has been
// sent the secret or has proved it. A backend knows neither, so it cannot forge a control message.
const controlMark = "\uf0ff"

// The letters that identify the control messages of a resumable WebSocket. The comments list each message's fields.
const (
	letterGreeting = 'S' // SECRET ID WINDOW GRACE_MS
	letterPrompt   = 'R' // [SILENCE_MS]; asks a resuming client for its secret
	letterContinue = 'C' // ATTEMPT COUNT from the client; COUNT from the gateway
	letterAck      = 'A' // COUNT; the gateway may add NEXT_BYTES
	letterQuery    = 'Q' // COUNT; also requests an acknowledgement
	letterEnd      = 'E' // CODE REASON; counted and resent like a message
	letterLost     = 'X' // CODE REASON
)

// maxControl is the maximum size of a control message, in bytes. It has room for the longest one, which carries a close
// reason of up to 123 bytes.
const maxControl = 256

// A control is a parsed control message from a client.
type control struct {
	letter byte
	secret Secret
	fields []byte
}

// parseControl parses f as a control message, and reports false if it is not one. The caller must check the secret.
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

// counts parses the fields of a client's continue message (C).
func (c *control) counts() (attempt, count uint64, ok bool) {
	first, second, _ := bytes.Cut(c.fields, []byte{' '})
	attempt, hasAttempt := parseCount(first)
	count, ok = parseCount(second)
	return attempt, count, ok && hasAttempt
}

// firstApplicationCode is the lowest close code that RFC 6455 §7.4.2 leaves to libraries and applications.
const firstApplicationCode = 3000

// maxReason is the maximum length of the reason in a Close frame, in bytes (RFC 6455 §5.5).
const maxReason = 123

// closeCode parses the fields of an end message (E). It returns 1005 (no status) if a Close frame could not carry them.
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

// frameCode returns the code for the Close frame that accompanies an end (E) or lost (X) message.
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
