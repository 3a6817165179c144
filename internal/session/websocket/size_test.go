package websocket

import (
	"testing"
	"unsafe"
)

// TestSessionSize holds the budget of an idle session: this, the engine's
// Conn and two table entries are all that stays.
func TestSessionSize(t *testing.T) {
	if n := unsafe.Sizeof(Conn{}); n > 112 {
		t.Errorf("a WebSocket takes %d bytes, want at most 112", n)
	}
}
