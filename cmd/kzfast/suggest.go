package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kzfast/kzfast/internal/command/cli"
)

// suggestFlag says which flag may have been meant by one that does not exist.
func suggestFlag(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	if unknown.GetSpecifiedName() == "version" {
		return fmt.Errorf("%w; did you mean 'kzfast version'?", err)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	if near := cli.Nearest(unknown.GetSpecifiedName(), names); near != "" {
		return fmt.Errorf("%w; did you mean --%s?", err, near)
	}
	return err
}

// hints answer the commands of other servers that kzfast does not have.
var hints = map[string]string{
	"start":    "did you mean 'kzfast run'?",
	"validate": "did you mean 'kzfast check FILE'?",
	"status":   "did you mean 'kzfast members'?",
}

// suggestRun says what may have been meant by a file, or another server's command, in the place of
// the command that err does not know; "" when it is neither.
func suggestRun(err error) string {
	name, _ := strconv.QuotedPrefix(strings.TrimPrefix(err.Error(), "unknown command "))
	name, _ = strconv.Unquote(name)
	if hint := hints[name]; hint != "" {
		return fmt.Sprintf("%s is not a command; %s", name, hint)
	}
	if info, err := os.Stat(name); !strings.HasSuffix(name, ".xml") && (err != nil || info.IsDir()) {
		return ""
	}
	return fmt.Sprintf("%s is not a command; did you mean 'kzfast -config %s'?", name, quoted(name))
}

// explainArgs has c, and the commands below it, say what is missing or too much.
func explainArgs(c *cobra.Command) {
	for _, below := range c.Commands() {
		explainArgs(below)
	}
	judge := c.Args
	if judge == nil {
		return
	}
	c.Args = func(c *cobra.Command, args []string) error {
		name := strings.TrimPrefix(c.CommandPath(), "kzfast ")
		_, wants, _ := strings.Cut(c.Use, " ")
		switch err := judge(c, args); {
		case err == nil:
			return nil
		case wants == "" && c.Flags().Lookup("config") != nil && strings.HasSuffix(args[0], ".xml"):
			return fmt.Errorf("%s queries a running gateway; did you mean 'kzfast %[1]s --config %s'?", name, quoted(args[0]))
		case wants == "":
			return fmt.Errorf("%s takes no argument, such as %q", name, args[0])
		case len(args) > 0:
			return fmt.Errorf("%s takes %s, not %d arguments", name, wants, len(args))
		case strings.HasPrefix(wants, "FILE"):
			return fmt.Errorf("%s which file? For example: kzfast %[1]s %s", name, quoted(someConfiguration()))
		}
		return fmt.Errorf("%s needs %s", name, wants)
	}
}

// someConfiguration is a file of this folder that may be meant.
func someConfiguration() string {
	if list, _ := filepath.Glob("*.xml"); len(list) > 0 {
		return list[0]
	}
	return "member.xml"
}
