package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func TestOnlyMovesAreTakenForMoves(t *testing.T) {
	for target, want := range map[string]bool{
		string(MarkMove([]byte("/chat"))): true, string(MarkMove([]byte("/chat?room=1"))) + "&.kback=Y": true, "/chat?.kback=M": true,
		"/chat?.kmove=word&.kback=Y": false, "/chat": false,
	} {
		_, query, _ := strings.Cut(target, "?")
		if got := isMove(&http1.Request{RawQuery: []byte(query)}); got != want {
			t.Errorf("%s: %v", target, got)
		}
	}
}
