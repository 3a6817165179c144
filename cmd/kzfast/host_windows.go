package main

import (
	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/command/cli"
	"github.com/kzfast/kzfast/internal/gateway/check"
)

// rehearsalFlag is hidden, and the same on all systems.
const rehearsalFlag = "rehearse"

var errNoHost = &cli.Failure{Status: exitFailed, Text: "a gateway runs on Linux, macOS and FreeBSD; on Windows you can prepare its configuration (new, check, migrate, certs, keys), " +
	"connect to it (client), and manage it (members and other commands, with --url https://HOST:PORT)"}

// tryBuild is nil where no gateway can be built.
var tryBuild check.Builder

func buildOffline(*conf.Config) (func(api.Inquiry) (*api.Explanation, error), func(), error) {
	return nil, nil, errNoHost
}

func shareSecret(string) error { return nil }

func runGateway(*cobra.Command, runFlags, conf.Options) error { return errNoHost }

func newDemo() *cobra.Command { return elsewhere("demo") }

func newInit() *cobra.Command { return elsewhere("init") }

// elsewhere is a command that needs a gateway on this machine.
func elsewhere(name string) *cobra.Command {
	return &cobra.Command{
		Use:                name,
		Short:              "Only on Linux, macOS and FreeBSD",
		Hidden:             true,
		DisableFlagParsing: true,
		RunE:               func(*cobra.Command, []string) error { return errNoHost },
	}
}
