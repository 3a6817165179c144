// The GODEBUG defaults of the program are here, because 'go install ...@VERSION' ignores those of go.mod.

// On macOS, the keychain's CAs stay trusted when SSL_CERT_FILE or SSL_CERT_DIR is set.
//go:debug x509sslcertoverrideplatform=0

// TLS prefers X25519 to P-384, which costs six times as much, and a round trip where a backend lacks it.
//go:debug tlsdemote256ecc=0

package main
