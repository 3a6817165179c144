package certs

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
)

// Types of contents (RFC 2315 §14) and of bags (RFC 7292 §4.2).
const (
	oidEncryptedData  = "1.2.840.113549.1.7.6"
	oidKeyBag         = "1.2.840.113549.1.12.10.1.1"
	oidShroudedKeyBag = "1.2.840.113549.1.12.10.1.2"
	oidCertBag        = "1.2.840.113549.1.12.10.1.3"
)

// A typedValue is the shape that ContentInfo, SafeBag and CertBag share. A bag's attributes follow it, and are ignored.
type typedValue struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue `asn1:"tag:0"` // Value.Bytes is the value's DER
}

// decode parses the value into out.
func (v typedValue) decode(out any) error { return unmarshal(v.Value.Bytes, out) }

// readBags returns the certificates and private keys of a PKCS #12 file (RFC 7292 §4) without parsing them. The caller
// must have verified the file's MAC.
func readBags(data []byte, password string) ([]block, error) {
	var file struct {
		Version int
		Content typedValue
	}
	if err := unmarshal(data, &file); err != nil {
		return nil, err
	}
	safes, err := openSafe(file.Content, password)
	if err != nil {
		return nil, err
	}
	var all []block
	for _, safe := range safes {
		bags, err := openSafe(safe, password)
		if err != nil {
			return nil, err
		}
		for _, bag := range bags {
			b, err := openBag(bag, password)
			if err != nil {
				return nil, err
			}
			b.at = fmt.Sprintf(": entry %d", len(all)+1)
			all = append(all, b)
		}
	}
	return all, nil
}

// openSafe returns the list in a ContentInfo, which may be encrypted.
func openSafe(safe typedValue, password string) (list []typedValue, err error) {
	var der []byte
	if safe.Type.String() == oidEncryptedData {
		var encrypted struct {
			Version int
			Content struct {
				Type      asn1.ObjectIdentifier
				Algorithm pkix.AlgorithmIdentifier
				Data      []byte `asn1:"tag:0"`
			}
		}
		if err = safe.decode(&encrypted); err == nil {
			der, err = decryptPBE(encrypted.Content.Algorithm, encrypted.Content.Data, password)
		}
	} else {
		err = safe.decode(&der)
	}
	if err == nil {
		err = unmarshal(der, &list)
	}
	return list, err
}

// openBag returns the content of a SafeBag.
func openBag(bag typedValue, password string) (b block, err error) {
	switch bag.Type.String() {
	case oidCertBag:
		var cert typedValue
		if b.kind, err = "CERTIFICATE", bag.decode(&cert); err == nil {
			err = cert.decode(&b.der)
		}
	case oidKeyBag:
		b.kind, b.der = "PRIVATE KEY", bag.Value.Bytes
	case oidShroudedKeyBag:
		var key encryptedKey
		if b.kind, err = "PRIVATE KEY", bag.decode(&key); err == nil {
			b.der, err = decryptPBE(key.Algorithm, key.Data, password)
		}
	default:
		b.kind = "bag of type " + bag.Type.String()
	}
	return b, err
}

// unmarshal parses the first element of der into out.
func unmarshal(der []byte, out any) error {
	_, err := asn1.Unmarshal(der, out)
	return err
}
