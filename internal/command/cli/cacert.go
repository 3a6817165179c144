package cli

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/spf13/cobra"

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
	if !roots.AppendCertsFromPEM(text) {
		return nil, fail(Usage, "--cacert %s: no certificate found; want a PEM file with -----BEGIN CERTIFICATE-----", file)
	}
	return &tls.Config{RootCAs: roots}, nil
}
