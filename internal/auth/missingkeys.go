package auth

import (
	"crypto/sha256"
	"errors"
	"sync"
)

// errKeyPending means that a token's signing key is unknown, but the issuer may have published it since the last fetch.
var errKeyPending = errors.New("the token's signing key is unknown, and the issuer's keys have not been fetched again yet")

// maxMissingKeys bounds the unknown keys that clients can make the gateway remember. A forgotten key becomes pending
// again.
const maxMissingKeys = 1024

// A keyName is a fixed-size hash that identifies a signing key, however long the key ID in a token is.
type keyName [sha256.Size]byte

// keyNameOf returns the keyName for the key ID kid. For a token without a key ID, the token itself is hashed.
func keyNameOf(kid, token string) keyName {
	if kid == "" {
		return sha256.Sum256([]byte("token " + token))
	}
	return sha256.Sum256([]byte("kid " + kid))
}

// missingKeys distinguishes a key that the issuer does not have from one that is newer than the cached key set. Fetches
// are numbered as they begin, and only one that began after a key was first seen proves that the key does not exist.
// The zero value is ready, and safe for any goroutine.
type missingKeys struct {
	mu      sync.Mutex // no other lock is taken under mu
	fetches uint64
	since   map[keyName]uint64 // the value of fetches when each key was first seen
}

// beginFetch returns the number of a fetch that is about to begin.
func (m *missingKeys) beginFetch() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fetches++
	return m.fetches
}

// add records that a token names a key that is not in the key set.
func (m *missingKeys) add(key keyName) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.since[key]; !known {
		m.put(key, m.fetches)
	}
}

// addWithdrawn records the keys of previous, which may be nil, that latest lacks.
func (m *missingKeys) addWithdrawn(previous, latest *keySet) {
	if previous == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, v := range previous.verifiers {
		if v.kid != "" && !latest.has(v.kid) {
			m.put(keyNameOf(v.kid, ""), previous.fetch)
		}
	}
}

// isConfirmedBy reports whether set, which lacks key, proves that the issuer does not have that key. It does if its
// fetch began after a token first named the key.
func (m *missingKeys) isConfirmedBy(key keyName, set *keySet) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	since, known := m.since[key]
	return known && set.fetch > since
}

// put records key, evicting an arbitrary other key if the map is full. The caller holds mu.
func (m *missingKeys) put(key keyName, fetches uint64) {
	if m.since == nil {
		m.since = make(map[keyName]uint64)
	}
	for other := range m.since {
		if len(m.since) < maxMissingKeys {
			break
		}
		delete(m.since, other)
	}
	m.since[key] = fetches
}
