package main

import (
	"fmt"

	"github.com/kzfast/kzfast/conf"
	"github.com/spf13/cobra"
)

const aboutKeys = `A cluster key authenticates members and encrypts their traffic. Without a key, anyone who
can reach a member's cluster port can join the cluster and receive clients.

  1. kzfast keys --make cluster.key
  2. Copy the file to every member, readable only by the gateway's user.
  3. Add the printed line to <cluster> in every member's configuration.
  4. Reload or restart the members. Members with and without the key do not join
     each other, but both keep serving their clients.

Instead of steps 2 and 3, set the environment variable KZFAST_CLUSTER_KEY to the key.

A cluster on loopback addresses needs no key. On private addresses, members start without
a key but log a warning, and each may only offer targets on its own address. On public
addresses, a member also accepts only the members listed in its <connect> elements. To lift
these restrictions without a key, set <kz:insecure>enabled</kz:insecure>.

Key rotation: a file may contain several keys, one per line. The first encrypts and all
decrypt. Make a new key, then change the file on every member three times, and run
'kzfast reload --member all' after each step:

  1. Add the new key below the old one.
  2. Move the new key above the old one.
  3. Remove the old key.

WebSockets stay open. Each reload re-executes the gateway: see 'kzfast reload --help'.
Restart the members one by one instead if the keys are in KZFAST_CLUSTER_KEY, or on a system
other than Linux.

Reverse tunnels use the same file format, set by kz:reverse.key on both sides. Generate a
separate key for them, since anyone who has the cluster key can join the cluster.`

const madeKey = `Made %s. Use it for either a tunnel or a cluster.

For a tunnel, copy it to the outer and the inner gateway, and name it in <kz:reverse.key> on both.

For a cluster, copy it to every member, add this line to <cluster>, and reload or restart the members:

    %s
`

func newKeys() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "keys [--make FILE]",
		Short: "Generate a cluster key or a tunnel key",
		Long:  aboutKeys,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := cmd.OutOrStdout()
			if !cmd.Flags().Changed("make") {
				fmt.Fprint(out, aboutKeys)
				return nil
			}
			element, err := conf.MakeKeyFile(file)
			if err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "kzfast: %v\n", err)
				return errReported
			}
			fmt.Fprintf(out, madeKey, file, element)
			return nil
		},
	}
	cmd.Flags().StringVar(&file, "make", "", "write a new key to `FILE`, which must not exist")
	return cmd
}
