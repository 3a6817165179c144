package http1

import "bytes"

// Below cuts the accept's path off a path as it was sent, which may have escapes and more slashes.
func Below(sent []byte, accept string) []byte {
	for i := range len(accept) {
		switch {
		case len(sent) == 0:
			return nil
		case sent[0] == '%' && len(sent) > 2 && (accept[i] != '%' || bytes.HasPrefix(sent, []byte("%25"))): // else an escape that stays one
			sent = sent[3:]
		default:
			sent = sent[1:]
		}
		if accept[i] == '/' {
			for i+1 < len(accept) && len(sent) > 0 && sent[0] == '/' {
				sent = sent[1:]
			}
		}
	}
	return sent
}
