package certs

import (
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"strings"

	"software.sslmate.com/src/go-pkcs12"
)

// readPKCS12 parses a PKCS #12 file into c. It tries three decoders of package pkcs12 in turn: for any number of RSA
// and ECDSA keys, for a single key of any type, and for Java trust stores. The last two fail for a certificate that
// Go rejects, and do not return its bytes, so such a file goes to [readBags].
func (c *contents) readPKCS12(data []byte, password string) error {
	if !hasBoundedMAC(data, maxRounds) {
		return errors.New("the PKCS12 store is damaged or not protected by a password; export it again with a password, or use PEM")
	}
	//lint:ignore SA1019 DecodeChain supports only one key, and this package handles the quirks of these blocks
	found, err := pkcs12.ToPEM(data, password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		if password == "" {
			return errNoPassword
		}
		return errPassword
	}
	if err == nil {
		var all []block
		for i, b := range found {
			all = append(all, block{kind: b.Type, der: b.Bytes, at: fmt.Sprintf(": entry %d", i+1)})
		}
		return c.take(all)
	}
	key, leaf, chain, chainErr := pkcs12.DecodeChain(data, password)
	switch {
	case chainErr == nil:
		der, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			return err
		}
		c.trusted = append([]*x509.Certificate{leaf}, chain...)
		return c.match([]block{{der: der}})
	case strings.HasPrefix(chainErr.Error(), "x509: "): // the MAC is verified by then
		all, err := readBags(data, password)
		if err != nil {
			return fmt.Errorf("%w: %w; export the store as PEM (%w)", errUnusable, chainErr, err)
		}
		return c.take(all)
	case strings.HasSuffix(chainErr.Error(), "missing"): // a key or a certificate
		if c.trusted, err = pkcs12.DecodeTrustStore(data, password); err == nil {
			return nil
		}
	case !strings.HasSuffix(chainErr.Error(), "one key bag"): // with several keys, the error of ToPEM is the cause
		err = chainErr
	}
	return fmt.Errorf("it is a PKCS12 store of an unusual kind; export its certificates as PEM (%w)", err)
}

// hasBoundedMAC reports whether a PKCS #12 file has a MAC whose iteration count is at most rounds. The MAC protects the
// other iteration counts in the file.
func hasBoundedMAC(data []byte, rounds int) bool {
	var file struct {
		Version   int
		Safe, MAC asn1.RawValue
	}
	_, err := asn1.Unmarshal(data, &file)
	return err == nil && numbersWithin(file.MAC.Bytes, rounds, 10)
}

// numbersWithin reports whether no integer in der exceeds limit.
func numbersWithin(der []byte, limit, depth int) bool {
	for len(der) > 0 {
		var v asn1.RawValue
		rest, err := asn1.Unmarshal(der, &v)
		if err != nil || depth == 0 || v.IsCompound && !numbersWithin(v.Bytes, limit, depth-1) {
			return false
		}
		if v.Tag == asn1.TagInteger && !v.IsCompound {
			var n int
			if _, err := asn1.Unmarshal(v.FullBytes, &n); err != nil || n > limit {
				return false
			}
		}
		der = rest
	}
	return true
}
