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
		c, err := read(data, nil, password)
		return err != nil || c.locked || len(c.pairs) > 0, nil
	}
	return bytes.Contains(ascii(data), []byte("PRIVATE KEY")), nil
}
