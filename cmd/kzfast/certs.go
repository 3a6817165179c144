package main

import (
	"errors"
	"fmt"

	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/spf13/cobra"
)

func newCerts() *cobra.Command {
	var flags configFlags
	var create bool
	cmd := &cobra.Command{
		Use:   "certs FILE.xml | certs --make HOST...",
		Short: "List the certificates of a configuration, or generate one for development",
		Long: `List the certificate and expiry date of each TLS accept, and the trusted certificates.

With --make, write a development certificate for all HOSTs (names, IP addresses or
*.example.com) to the current directory, together with the CA certificate that clients
must trust, and print the lines to add to the configuration.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case create && len(args) == 0:
				return errors.New("certs --make: name the hosts that the certificate is for")
			case !create && len(args) != 1:
				return errors.New("certs: name one configuration file, or make a certificate with --make HOST")
			}
			o, err := flags.options()
			if err != nil {
				return err
			}
			var text string
			if create {
				text, err = makeCertificate(args)
			} else {
				cfg, faults := check.Load(args[0], o)
				fmt.Fprint(cmd.ErrOrStderr(), faults)
				if cfg == nil {
					return errReported
				}
				text, err = check.ListCertificates(cfg)
			}
			if err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "kzfast: %v\n", err)
				return errReported
			}
			fmt.Fprint(cmd.OutOrStdout(), text)
			return nil
		},
	}
	cmd.Flags().BoolVar(&create, "make", false, "generate a certificate for the given hosts")
	flags.add(cmd)
	return cmd
}
