package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/spf13/cobra"
)

func newTypes() *cobra.Command {
	var document, dir string
	cmd := &cobra.Command{
		Use:   "types",
		Short: "List all configuration options and service types",
		Long: `List all configuration options and service types.

--schema-dir writes them as an XML Schema, which gives an editor completion and validation.
The schema is kzfast.xsd and two files that it imports; --schema prints one of them.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			text := conf.ServiceTable()
			switch {
			case cmd.Flags().Changed("schema-dir"):
				return writeSchema(dir)
			case cmd.Flags().Changed("schema"):
				schema := conf.Schema()
				if text = schema[document]; text == "" {
					return fmt.Errorf("--schema %q: use one of %s", document, strings.Join(slices.Sorted(maps.Keys(schema)), ", "))
				}
			}
			_, err := fmt.Fprint(cmd.OutOrStdout(), text)
			return err
		},
	}
	cmd.Flags().StringVar(&document, "schema", "", "print the file of the XML Schema with this `name`, such as "+conf.SchemaFile)
	cmd.Flags().StringVar(&dir, "schema-dir", "", "write all files of the XML Schema to this `directory`")
	cmd.MarkFlagsMutuallyExclusive("schema", "schema-dir")
	return cmd
}

func writeSchema(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("--schema-dir: %w", err)
	}
	for name, text := range conf.Schema() {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return fmt.Errorf("--schema-dir: %w", err)
		}
	}
	return nil
}
