//go:build linux

package reverse

import (
	"crypto/rand"

	"github.com/kzfast/kzfast/e2e/harness"
)

// keyLine is a new key as a line of a key file; id is two hexadecimal digits.
func keyLine(id string) string {
	key := make([]byte, 32)
	_, _ = rand.Read(key)
	return id + ":" + harness.Base64Of(key) + "\n"
}
