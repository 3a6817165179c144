// Package certs reads certificates and private keys from the files that a
// configuration names, and chooses the one for each TLS client.
//
// A file is a Java key store (JKS or JCEKS), PKCS#12, PKCS#7, DER or PEM, told by its
// content. A [Store] follows its files: a changed one is used for the next
// handshake; of one that is damaged, or not valid, what it held before stays in use.
// [Evaluate] alone says whether a certificate is good.
// The package opens no connection and never writes to a store it reads.
//
//	s, err := certs.Open(certs.Options{File: "keystore.db", PasswordFile: "keystore.pw"})
//	config := &tls.Config{GetCertificate: s.GetCertificate}
package certs
