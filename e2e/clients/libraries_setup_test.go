//go:build linux

package clients

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A launcher answers the command that runs a library's program for a URI, or
// why it cannot be run here.
type launcher func(t *testing.T, uri string) (harness.Program, error)

func inNode(script string, args ...string) launcher {
	return func(t *testing.T, uri string) (harness.Program, error) {
		argv := []string{"node", harness.LibraryFile(t, "node", script), uri}
		return harness.Program{Argv: append(argv, args...)}, harness.Kit().Node
	}
}

func inPython(script string) launcher {
	return func(t *testing.T, uri string) (harness.Program, error) {
		k := harness.Kit()
		env := []string{"PYTHONPATH=" + k.PythonPath, "PYTHONUNBUFFERED=1", "PYTHONDONTWRITEBYTECODE=1"}
		return harness.Program{Env: env, Argv: []string{"python3", harness.LibraryFile(t, "python", script), uri}}, k.Python
	}
}

func inJava(file string) launcher {
	return func(t *testing.T, uri string) (harness.Program, error) {
		k := harness.Kit()
		return harness.Program{Argv: []string{"java", "-cp", k.Jars + "/*", harness.LibraryFile(t, "java", file), uri}}, k.Java
	}
}

func inGo(name string) launcher {
	return func(t *testing.T, uri string) (harness.Program, error) {
		return harness.Program{Argv: []string{harness.GoLibraries(), name, uri}}, harness.Kit().Golang
	}
}

// inShell runs a script with the tools that came with the packages of Node and
// Python.
func inShell(script string) launcher {
	return func(t *testing.T, uri string) (harness.Program, error) {
		k := harness.Kit()
		path := harness.LibraryFile(t, "node", "node_modules", ".bin") + ":" + k.PythonPath + "/bin:" + os.Getenv("PATH")
		return harness.Program{Env: []string{"PATH=" + path}, Argv: []string{"sh", harness.LibraryFile(t, "shell", script), uri}}, errors.Join(k.Node, k.Python)
	}
}

// inChromium opens the page that the members serve beside the balancer; what it
// writes to its console comes out on the standard error.
func inChromium(t *testing.T, uri string) (harness.Program, error) {
	path, err := harness.Chromium()
	page := strings.Replace(strings.Replace(uri, "ws", "http", 1), "/echo", "/", 1)
	return harness.Program{Argv: []string{path, "--headless", "--no-sandbox", "--disable-gpu", "--enable-logging=stderr", "--ignore-certificate-errors",
		"--user-data-dir=" + harness.TestFolder(t), page}}, err
}

func versionOf(tool string) string {
	out, _ := exec.Command(tool, "--version").Output()
	return tool + " " + string(out)
}
