package certs

import (
	"crypto/sha256"
	"runtime"
	"sync"
	"weak"
)

// Decrypting a key store is slow by design, and can take seconds. A reload opens each store for the new configuration
// and again for its warnings, usually with the bytes that are already in use. So open stores share what they have parsed.

// parsed has a weak pointer to the contents of each parseInput. Keys thus stay in memory no longer than their stores.
var parsed sync.Map

// A parseInput identifies the arguments of [read] by their hashes.
type parseInput struct {
	data, keys, password [sha256.Size]byte
	hasKeys              bool
}

// readShared is [read], but reuses an earlier result for the same arguments while a store has it. The caller must not
// change the result.
func readShared(data, keys []byte, password string) (contents, error) {
	in := parseInput{sha256.Sum256(data), sha256.Sum256(keys), sha256.Sum256([]byte(password)), keys != nil}
	if known, ok := parsed.Load(in); ok {
		if c := known.(weak.Pointer[contents]).Value(); c != nil {
			return *c, nil
		}
	}
	c, err := read(data, keys, password)
	if err != nil {
		return c, err
	}
	c.shared = &c
	entry := weak.Make(&c)
	parsed.Store(in, entry)
	runtime.AddCleanup(&c, func(in parseInput) { parsed.CompareAndDelete(in, entry) }, in)
	return c, nil
}
