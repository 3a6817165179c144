package logs

import (
	"bytes"
	"encoding/gob"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// What operators have made of the log of the latest release goes on in this one.
func TestRecorded(t *testing.T) {
	recorded.Test(t, recorded.Format{Name: "state-of-log", Write: func() []byte {
		var k kept
		recorded.Fill("log", &k, nil)
		var b bytes.Buffer
		if err := gob.NewEncoder(&b).Encode(&k); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}, Read: func(b []byte) (any, error) {
		var k kept
		err := gob.NewDecoder(bytes.NewReader(b)).Decode(&k)
		return k, err
	}})
}
