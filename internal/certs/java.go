package certs

import (
	"bytes"
	"crypto/des"
	"crypto/md5"
	"crypto/sha1"
	"crypto/subtle"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

var errDamaged = errors.New("the key store is damaged")

// A javaStore reads a key store of Java's own formats, JKS and JCEKS:
//
//	magic (4)  version (4)  entries (4)  { tag (4)  alias  time (8)  ... }  digest (20)
//
// Texts and byte strings have their length in front. What it returns are parts
// of the file, so its memory is bounded by the file's size.
type javaStore struct {
	b      []byte
	failed bool
}

// Tags of entries.
const (
	storedKey    = 1 // a private key with its certificate chain
	storedCert   = 2 // a trusted certificate
	storedSecret = 3 // a symmetric key as a serialized Java object, JCEKS only
)

// readJava reads a JKS or JCEKS store. Without a password only the trusted
// certificates can be had, as in Java, and the digest is not checked.
func (c *contents) readJava(data []byte, password string) error {
	if len(data) < 12+sha1.Size {
		return errDamaged
	}
	body, digest := data[:len(data)-sha1.Size], data[len(data)-sha1.Size:]
	if password != "" && subtle.ConstantTimeCompare(javaDigest(password, []byte("Mighty Aphrodite"), body), digest) == 0 {
		return errPassword
	}
	s := &javaStore{b: body[4:]}
	version := s.number()
	for n := s.number(); n > 0 && !s.failed; n-- {
		tag := s.number()
		at := fmt.Sprintf(": entry %q", s.text())
		s.take(8)
		switch tag {
		case storedKey:
			sealed := s.take(s.number())
			var chain []*x509.Certificate
			unread := len(c.unused)
			for n := s.number(); n > 0 && !s.failed; n-- {
				cert, err := c.certificate(block{der: s.certificate(version), at: at})
				if err != nil {
					return err
				}
				chain = append(chain, cert)
			}
			if s.failed || password == "" {
				c.locked = true
				continue
			}
			if len(chain) > 0 && chain[0] == nil {
				return c.unused[unread]
			}
			key, err := openJavaKey(sealed, password)
			if err == nil {
				err = c.addPair(key, slices.DeleteFunc(chain, func(cert *x509.Certificate) bool { return cert == nil }))
			}
			if err != nil {
				return &partError{at: at, err: err}
			}
		case storedCert:
			cert, err := c.certificate(block{der: s.certificate(version), at: at})
			if err != nil {
				return err
			}
			if cert != nil {
				c.trusted = append(c.trusted, cert)
			}
		case storedSecret:
			s.take(4) // magic and version of the object stream
			s.object()
		default:
			return errDamaged
		}
	}
	if s.failed {
		return errDamaged
	}
	return nil
}

func (s *javaStore) take(n int) []byte {
	if n < 0 || n > len(s.b) {
		s.failed = true
		s.b = nil
		return nil
	}
	p := s.b[:n]
	s.b = s.b[n:]
	return p
}

func (s *javaStore) number() int {
	if p := s.take(4); p != nil {
		return int(binary.BigEndian.Uint32(p))
	}
	return 0
}

func (s *javaStore) text() string {
	if p := s.take(2); p != nil {
		return string(s.take(int(binary.BigEndian.Uint16(p))))
	}
	return ""
}

func (s *javaStore) certificate(version int) []byte {
	if version == 2 {
		s.text()
	}
	return s.take(s.number())
}

// object skips one serialized object as secret keys have them: fields are byte
// arrays and texts (Java Object Serialization Specification §6.4). Its length
// is written nowhere.
func (s *javaStore) object() {
	switch s.code() {
	case 0x70: // null
	case 0x71: // seen before
		s.take(4)
	case 0x73: // object
		for fields := s.class(); fields > 0 && !s.failed; fields-- {
			s.object()
		}
	case 0x74: // text
		s.text()
	case 0x75: // array of bytes
		s.class()
		s.take(s.number())
	default:
		s.failed = true
	}
}

func (s *javaStore) code() byte {
	if p := s.take(1); p != nil {
		return p[0]
	}
	return 0
}

// class skips the description of a class and those it extends, and counts
// their fields.
func (s *javaStore) class() (fields int) {
	for {
		switch s.code() {
		case 0x70: // extends nothing
			return fields
		case 0x71: // seen before, as the class of an array
			s.take(4)
			return fields
		case 0x72:
		default:
			s.failed = true
			return 0
		}
		s.text()
		s.take(8 + 1)
		n := 0
		if p := s.take(2); p != nil {
			n = int(binary.BigEndian.Uint16(p))
		}
		for range n {
			if t := s.code(); t != 'L' && t != '[' {
				s.failed = true
				return 0
			}
			s.text()
			if t := s.code(); t == 0x74 {
				s.text()
			} else {
				s.failed = s.failed || t != 0x71
				s.take(4)
			}
		}
		fields += n
		if s.code() != 0x78 { // end of annotations
			s.failed = true
			return 0
		}
	}
}

// javaDigest is SHA-1 over the password in UTF-16 and the parts.
func javaDigest(password string, parts ...[]byte) []byte {
	h := sha1.New()
	h.Write(utf16BE(password))
	for _, p := range parts {
		h.Write(p)
	}
	return h.Sum(nil)
}

var (
	sealedByJKS   = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 42, 2, 17, 1, 1}
	sealedByJCEKS = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 42, 2, 19, 1}
)

// openJavaKey gives the PKCS #8 form of a key sealed with password.
func openJavaKey(sealed []byte, password string) ([]byte, error) {
	var info encryptedKey
	if _, err := asn1.Unmarshal(sealed, &info); err != nil {
		return nil, errDamaged
	}
	switch {
	case info.Algorithm.Algorithm.Equal(sealedByJKS):
		return openJKS(info.Data, password)
	case info.Algorithm.Algorithm.Equal(sealedByJCEKS):
		return openJCEKS(info.Data, info.Algorithm.Parameters.FullBytes, password)
	}
	return nil, errors.New("a key is encrypted with an unsupported algorithm; convert the store to PKCS12 with keytool -importkeystore")
}

// openJKS undoes the cipher of JKS: salt (20), key XOR a chain of digests,
// digest of the key (20).
func openJKS(data []byte, password string) ([]byte, error) {
	if len(data) < 2*sha1.Size {
		return nil, errDamaged
	}
	pad, data := data[:sha1.Size], data[sha1.Size:]
	data, check := data[:len(data)-sha1.Size], data[len(data)-sha1.Size:]
	key := make([]byte, len(data))
	for i := 0; i < len(data); i += sha1.Size {
		pad = javaDigest(password, pad)
		subtle.XORBytes(key[i:], data[i:], pad)
	}
	if !bytes.Equal(javaDigest(password, key), check) {
		return nil, errKeyPassword
	}
	return key, nil
}

// maxRounds bounds the time that a damaged or hostile store can take.
const maxRounds = 5_000_000

// openJCEKS undoes PBEWithMD5AndTripleDES of the JDK: each half of the salt is
// digested with the password, over and over; the two results are key and IV.
func openJCEKS(data, parameters []byte, password string) ([]byte, error) {
	var p struct {
		Salt   []byte
		Rounds int
	}
	if _, err := asn1.Unmarshal(parameters, &p); err != nil || len(p.Salt) != 8 || p.Rounds < 1 || p.Rounds > maxRounds {
		return nil, errDamaged
	}
	var derived []byte
	h, secret := md5.New(), []byte(password)
	for _, half := range [][]byte{p.Salt[:4:4], p.Salt[4:]} {
		for range p.Rounds {
			h.Reset()
			h.Write(half)
			h.Write(secret)
			half = h.Sum(half[:0])
		}
		derived = append(derived, half...)
	}
	block, err := des.NewTripleDESCipher(derived[:24])
	if err != nil {
		return nil, err
	}
	return decryptCBC(block, derived[24:], data)
}
