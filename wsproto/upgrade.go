package wsproto

import (
	"errors"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

var (
	errNoUpgrade    = http1.NewStatusError(400, errors.New("key without Upgrade: websocket"))
	errNoKey        = http1.NewStatusError(400, errors.New("upgrade without Sec-WebSocket-Key"))
	errKey          = http1.NewStatusError(400, errors.New("key is not base64 of 16 bytes"))
	errOldVersion   = http1.NewStatusError(400, errors.New("upgrade in HTTP/1.0"))
	errNoConnection = http1.NewStatusError(400, errors.New("header Connection does not name upgrade"))
	errUpgradeBody  = http1.NewStatusError(400, errors.New("upgrade request with content"))

	errNotGet = &http1.StatusError{Status: 405, Reason: http1.ReasonPhrase(405), Err: errors.New("upgrade is not a GET"),
		Headers: []http1.Field{{Name: []byte("Allow"), Value: []byte("GET")}}}
	errNot13 = &http1.StatusError{Status: 426, Reason: http1.ReasonPhrase(426), Err: errors.New("WebSocket version is not 13"),
		Headers: []http1.Field{
			{Name: []byte("Connection"), Value: []byte("Upgrade")},
			{Name: []byte("Sec-WebSocket-Version"), Value: []byte("13")},
			{Name: []byte("Upgrade"), Value: []byte("websocket")},
		}}
)

// CheckUpgrade checks the opening handshake (RFC 6455 §4.2.1) in the order of
// protocol.md §1.7, rows 4 to 7: Upgrade and key, HTTP/1.1, method, Connection,
// no content, version, key. Routing, Origin and authentication come before it,
// subprotocols and extensions after. The error is shared: do not change it.
func CheckUpgrade(r *http1.Request) *http1.StatusError {
	key, hasKey := r.Header("Sec-WebSocket-Key")
	switch {
	case !r.IsUpgrade():
		return errNoUpgrade
	case !hasKey:
		return errNoKey
	case r.Minor == 0:
		return errOldVersion
	case string(r.Method) != "GET":
		return errNotGet
	case !r.HasToken("Connection", "upgrade"):
		return errNoConnection
	case r.HasBody():
		return errUpgradeBody
	case !r.HasToken("Sec-WebSocket-Version", "13"):
		return errNot13
	case r.Count("Sec-WebSocket-Key") > 1 || !validKey(key):
		return errKey
	}
	return nil
}

// validKey reports whether key is base64 of 16 bytes.
func validKey[T string | []byte](key T) bool {
	return len(key) == 24 && key[22] == '=' && key[23] == '=' && http1.IsBase64(key[:22])
}
