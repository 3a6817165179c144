package certs

import "bytes"

// MayHaveKey reports whether a certificate file may contain a private key. A key store that password does not open is
// assumed to contain one.
func MayHaveKey(file, password string) (bool, error) {
	data, err := readFile(file)
	if err != nil {
		return false, err
	}
	switch format(data) {
	case "JKS", "JCEKS", "PKCS12":
		return storeMayHaveKey(data, password), nil
	}
	return bytes.Contains(ascii(data), []byte("PRIVATE KEY")), nil
}

// storeMayHaveKey reports whether a key store has a private key, or cannot be read.
func storeMayHaveKey(data []byte, password string) bool {
	c, err := read(data, nil, password)
	return err != nil || c.locked || len(c.pairs) > 0
}
