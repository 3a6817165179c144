package cli

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// maxBundleBytes is the maximum size of the CA file that --cacert names.
const maxBundleBytes = 16 << 20

// AddCACertFlag adds the flag --cacert to c. Pass its value to [Trusting].
func AddCACertFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "cacert", "", "PEM `file` of the certificate authorities to trust instead of the system's")
}

// Trusting returns a TLS configuration that trusts only the authorities in a PEM file. It returns nil if file is "".
func Trusting(file string) (*tls.Config, error) {
	if file == "" {
		return nil, nil
	}
	text, err := fileutil.ReadText(file, maxBundleBytes)
	if err != nil {
		return nil, fail(Usage, "--cacert: %v", err)
	}
	roots := x509.NewCertPool()
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if chain, err := certs.ParseChain(block.Bytes); err == nil && len(chain) == 1 && block.Type == "CERTIFICATE" {
			roots.AddCert(chain[0])
		}
	}
	if roots.Equal(x509.NewCertPool()) {
		return nil, fail(Usage, "--cacert %s: no certificate found; want a PEM file with -----BEGIN CERTIFICATE-----", file)
	}
	return &tls.Config{RootCAs: roots}, nil
}
