package accept

import (
	"io"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Content that comes behind the answer to its request finds the socket open. On a busy machine the wait for it may be
// over, so one of several tries is enough.
func TestLentStreamTakesLateContent(t *testing.T) {
	var err error
	for range 10 {
		ends := testkit.Must(socketPair())
		joint, lent := ends[0], &lentStream{Conn: ends[1]}
		testkit.Must(io.WriteString(lent, "answer"))
		closed := make(chan error)
		go func() { closed <- lent.Close() }()
		_ = joint.SetDeadline(time.Now().Add(testkit.Patience))
		if got, err := io.ReadAll(joint); err != nil || string(got) != "answer" {
			t.Errorf("%q, %v", got, err)
		}
		_, err = io.WriteString(joint, "content")
		joint.Close()
		if <-closed; err == nil {
			return
		}
	}
	t.Error(err)
}
