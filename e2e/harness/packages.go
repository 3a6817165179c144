//go:build linux

package harness

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"
)

// A test whose program or library is not installed is skipped, with the command
// that installs it. Tests download nothing: make deps does, by this flag.
var Install = flag.Bool("install", false, "fetch the libraries that clients in other languages need, and end")

// fetch bounds the download of one list of libraries.
const fetch = 10 * time.Minute

var errNoLibraries = errors.New("libraries of clients in other languages are not installed: make deps")

// Packages names those of Debian that bring what the shells of tests use beyond its base system.
var Packages = map[string]string{
	"curl":         "curl",
	"git":          "git",
	"h2load":       "nghttp2-client",
	"haproxy":      "haproxy",
	"nginx":        "nginx",
	"node":         "nodejs",
	"npm":          "npm",
	"openssl":      "openssl",
	"python3":      "python3",
	"redis-cli":    "redis-tools",
	"redis-server": "redis-server",
}

// Find answers the path of a program that the system's package pkg brings.
func Find(program, pkg string) (string, error) {
	if path, err := exec.LookPath(program); err == nil {
		return path, nil
	}
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) { // those of users may have no folder for servers
		if path, err := exec.LookPath(filepath.Join(dir, "../sbin", program)); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed: apt install %s", program, pkg)
}

// Installed is find for a test that is skipped without the program.
func Installed(t *testing.T, program, pkg string) string {
	t.Helper()
	path, err := Find(program, pkg)
	if err != nil {
		t.Skip(err)
	}
	return path
}

// Chromium answers the path of a browser.
func Chromium() (string, error) {
	for _, name := range []string{"chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return Find("chromium", "chromium")
}

func InstalledChromium(t *testing.T) string {
	t.Helper()
	path, err := Chromium()
	if err != nil {
		t.Skip(err)
	}
	return path
}

// Need skips the test when a set of libraries is missing.
func Need(t *testing.T, libraries func() error) {
	t.Helper()
	if err := libraries(); err != nil {
		t.Skip(err)
	}
}

var (
	NodeModules     = sync.OnceValue(func() error { return npmInstall("node") })
	RecipeModules   = sync.OnceValue(func() error { return npmInstall(Recipes + "web") })
	PythonPackages  = sync.OnceValues(func() (string, error) { return PipInstall("python3", "python/requirements.txt") })
	ScriptJars      = sync.OnceValues(func() (string, error) { return fetchJars("predecessor/pom.xml") })
	ScannerPackages = sync.OnceValues(func() (string, error) { return PipInstall("python3", "sslyze/requirements.txt") })
)

// A libraryKit is what TestWithClientLibraries needs, and why some of it is not there.
type libraryKit struct {
	Node, Python, Java, Golang error
	PythonPath                 string
	Jars                       string
}

var Kit = sync.OnceValue(func() *libraryKit {
	k := new(libraryKit)
	var all sync.WaitGroup
	all.Go(func() { k.Node = npmInstall("libraries/node") })
	all.Go(func() { k.PythonPath, k.Python = PipInstall("python3", "libraries/python/requirements.txt") })
	all.Go(func() { k.Jars, k.Java = fetchJars("libraries/java/pom.xml") })
	all.Go(func() { k.Golang = buildGo("libraries/go", GoLibraries()) })
	all.Wait()
	return k
})

// installAll fetches everything and tells what could not be had.
func installAll() {
	k := Kit()
	_, python := PythonPackages()
	_, scanner := ScannerPackages()
	_, scripts := ScriptJars()
	_, kubernetes := KubernetesPrograms()
	_, apps := AppPackages()
	_, openAI := OpenAIPackage()
	_, grpc := GRPCPackage()
	_, dotnet := Chat()
	_, spring := SpringAdder()
	_, oauth2Proxy := OAuth2Proxy()
	for _, l := range []struct {
		name string
		err  error
	}{
		{"Node", errors.Join(NodeModules(), RecipeModules(), AppModules(), k.Node)}, {"Python", errors.Join(python, scanner, apps, openAI, grpc, k.Python)}, {"Java", errors.Join(k.Java, scripts, spring)}, {"Go", errors.Join(k.Golang, GorillaAdder())},
		{"Kubernetes", kubernetes}, {".NET", dotnet}, {"oauth2-proxy", oauth2Proxy}, {"the latest release", BuildRelease()},
	} {
		if l.err != nil {
			fmt.Printf("what is needed for %s is left out: %v\n", l.name, l.err)
		}
	}
}

// npmInstall makes dir/node_modules what dir/package-lock.json says.
func npmInstall(dir string) error {
	if _, err := Find("node", "nodejs"); err != nil {
		return err
	}
	want, err := os.ReadFile(filepath.Join(dir, "package-lock.json"))
	if err != nil {
		return err
	}
	stamp := filepath.Join(dir, "node_modules/.kzfast-lock")
	if have, err := os.ReadFile(stamp); err == nil && slices.Equal(have, want) {
		return nil
	}
	if !*Install {
		return errNoLibraries
	}
	ctx, cancel := context.WithTimeout(context.Background(), fetch)
	defer cancel()
	cmd := exec.CommandContext(ctx, "npm", "ci", "--silent", "--no-audit", "--no-fund")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("npm ci: %w %s", err, out)
	}
	return os.WriteFile(stamp, want, 0o644)
}

// PipInstall answers the folder of a pinned list, one per list and interpreter.
func PipInstall(python, file string) (string, error) {
	list, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	path, err := Find(python, python)
	if err != nil {
		return "", err
	}
	version, err := exec.Command(path, "--version").CombinedOutput() // 2.7 says it on stderr
	if err != nil {
		return "", fmt.Errorf("%s does not run: %w", path, err)
	}
	return cached("python", append(list, version...), func(ctx context.Context, dir string) *exec.Cmd {
		return exec.CommandContext(ctx, python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--target", dir, "-r", file)
	})
}

func fetchJars(pom string) (string, error) {
	if _, err := Find("javac", "default-jdk-headless"); err != nil {
		return "", err
	}
	list, err := os.ReadFile(pom)
	if err != nil {
		return "", err
	}
	if *Install {
		if _, err := Find("mvn", "maven"); err != nil {
			return "", err
		}
	}
	return cached("java", list, func(ctx context.Context, dir string) *exec.Cmd {
		return exec.CommandContext(ctx, "mvn", "--quiet", "--batch-mode", "--file", pom,
			"org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies", "-DoutputDirectory="+dir)
	})
}

func GoLibraries() string { return filepath.Join(Scratch, "libraries") }

// buildGo makes a program of a module of its own.
func buildGo(module, program string) error {
	cmd := GoBuild("-o", program, ".")
	cmd.Dir = module
	if *Install {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("go build: %w %s", err, out)
		}
		return nil
	}
	cmd.Env = append(cmd.Env, "GOPROXY=off")
	if cmd.Run() != nil {
		return errNoLibraries
	}
	return nil
}

// cached answers a folder of the user's cache that the command has filled, now
// or in an earlier run with the same key.
func cached(name string, key []byte, fill func(ctx context.Context, dir string) *exec.Cmd) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "kzfast-e2e", fmt.Sprintf("%s-%x", name, sha256.Sum256(key))[:len(name)+17])
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if !*Install {
		return "", errNoLibraries
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	fresh, err := os.MkdirTemp(filepath.Dir(path), name+"-new-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(fresh)
	ctx, cancel := context.WithTimeout(context.Background(), fetch)
	defer cancel()
	if out, err := fill(ctx, fresh).CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w %s", name, err, out)
	}
	if err := os.Rename(fresh, path); err != nil && !errors.Is(err, os.ErrExist) {
		return "", fmt.Errorf("cache of libraries: %w", err)
	}
	return path, nil
}
