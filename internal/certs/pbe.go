package certs

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"fmt"
	"hash"
	"slices"
	"unicode/utf16"
)

// An encryptedKey is an EncryptedPrivateKeyInfo (RFC 5208 §6).
type encryptedKey struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

const oidPBES2 = "1.2.840.113549.1.5.13"

// The algorithms of password-based encryption that package pkcs12 reads, by OID (RFC 7292 appendix C, RFC 8018 appendix B).
var (
	legacyCiphers = map[string]struct {
		keyBytes int
		block    func(key []byte) (cipher.Block, error)
	}{
		"1.2.840.113549.1.12.1.3": {24, des.NewTripleDESCipher},
		"1.2.840.113549.1.12.1.5": {16, newRC2},
		"1.2.840.113549.1.12.1.6": {5, newRC2},
	}
	aesKeyBytes  = map[string]int{"2.16.840.1.101.3.4.1.2": 16, "2.16.840.1.101.3.4.1.22": 24, "2.16.840.1.101.3.4.1.42": 32}
	pbkdf2Hashes = map[string]func() hash.Hash{
		"": sha1.New, "1.2.840.113549.2.7": sha1.New, "1.2.840.113549.2.9": sha256.New, "1.2.840.113549.2.11": sha512.New,
	}
)

// decryptPBE decrypts a part of a PKCS #12 file.
func decryptPBE(algorithm pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	derive := legacyCipher
	if algorithm.Algorithm.String() == oidPBES2 {
		derive = pbes2Cipher
	}
	block, iv, err := derive(algorithm, password)
	if err != nil {
		return nil, err
	}
	return decryptCBC(block, iv, data)
}

// decryptCBC decrypts data and removes its padding (RFC 8018 §6.1.1).
func decryptCBC(block cipher.Block, iv, data []byte) ([]byte, error) {
	size := block.BlockSize()
	if len(iv) != size || len(data) == 0 || len(data)%size != 0 {
		return nil, errDamaged
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	padding := int(plain[len(plain)-1])
	if padding < 1 || padding > size {
		return nil, errKeyPassword
	}
	return plain[:len(plain)-padding], nil
}

// pbes2Cipher returns the cipher and IV for PBKDF2 with AES (RFC 8018 appendix A.4).
func pbes2Cipher(algorithm pkix.AlgorithmIdentifier, password string) (cipher.Block, []byte, error) {
	var p struct {
		KDF struct {
			Type       asn1.ObjectIdentifier
			Parameters struct {
				Salt     []byte
				Rounds   int
				KeyBytes int                      `asn1:"optional"`
				PRF      pkix.AlgorithmIdentifier `asn1:"optional"`
			}
		}
		Cipher struct {
			Type asn1.ObjectIdentifier
			IV   []byte
		}
	}
	if unmarshal(algorithm.Parameters.FullBytes, &p) != nil || p.KDF.Parameters.Rounds > maxRounds {
		return nil, nil, errDamaged
	}
	kdf := p.KDF.Parameters
	prf, keyBytes := pbkdf2Hashes[kdf.PRF.Algorithm.String()], aesKeyBytes[p.Cipher.Type.String()]
	if prf == nil || keyBytes == 0 {
		return nil, nil, fmt.Errorf("the cipher %s with the PRF %s is not supported", p.Cipher.Type, kdf.PRF.Algorithm)
	}
	key, err := pbkdf2.Key(prf, password, kdf.Salt, kdf.Rounds, keyBytes)
	if err != nil {
		return nil, nil, err
	}
	block, err := aes.NewCipher(key)
	return block, p.Cipher.IV, err
}

// legacyCipher returns the cipher and IV for the schemes that Java 8 and OpenSSL 1.1 write (RFC 7292 appendix C).
func legacyCipher(algorithm pkix.AlgorithmIdentifier, password string) (cipher.Block, []byte, error) {
	c, ok := legacyCiphers[algorithm.Algorithm.String()]
	if !ok {
		return nil, nil, fmt.Errorf("the cipher %s is not supported", algorithm.Algorithm)
	}
	var p struct {
		Salt   []byte
		Rounds int
	}
	if unmarshal(algorithm.Parameters.FullBytes, &p) != nil || p.Rounds > maxRounds {
		return nil, nil, errDamaged
	}
	const forKey, forIV = 1, 2
	block, err := c.block(legacyKDF(forKey, password, p.Salt, p.Rounds, c.keyBytes))
	return block, legacyKDF(forIV, password, p.Salt, p.Rounds, des.BlockSize), err
}

// legacyKDF derives n bytes for a purpose with SHA-1 (RFC 7292 appendix B.2).
func legacyKDF(purpose byte, password string, salt []byte, rounds, n int) []byte {
	const size = sha1.BlockSize
	fillBlocks := func(b []byte) []byte { return bytes.Repeat(b, size)[:(len(b)+size-1)/size*size] }
	input := slices.Concat(fillBlocks([]byte{purpose}), fillBlocks(salt), fillBlocks(utf16BE(password+"\x00")))
	var derived []byte
	for len(derived) < n {
		sum := sha1.Sum(input)
		for range rounds - 1 {
			sum = sha1.Sum(sum[:])
		}
		derived = append(derived, sum[:]...)
		for number := range slices.Chunk(input[size:], size) { // add the repeated sum, and 1
			carry := 1
			for i := size - 1; i >= 0; i-- {
				carry += int(number[i]) + int(sum[i%len(sum)])
				number[i], carry = byte(carry), carry>>8
			}
		}
	}
	return derived[:n]
}

// utf16BE encodes a password as Java's stores and PKCS #12 do.
func utf16BE(text string) (b []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		b = binary.BigEndian.AppendUint16(b, unit)
	}
	return b
}
