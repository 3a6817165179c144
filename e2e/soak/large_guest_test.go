//go:build linux

package soak

import (
	"bufio"
	"bytes"
	"context"
	"debug/elf"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var largeKernel = flag.String("kernel", "", "drill large: the guest's kernel for x86-64 (default: the latest /boot/vmlinuz-*)")

const (
	emulator = "qemu-system-x86_64"
	// guestSilence is how long a guest may print nothing, by the host's clock, before it counts as hung.
	guestSilence = 45 * time.Minute
)

// A guest is a virtual machine under software emulation, without a network device. Its only programs are kzfast and
// that of the folder guest.
type guest struct{ kernel, initramfs string }

// figures are the measurements of one boot, by name.
type figures map[string]float64

// newGuest builds the guest's file system, or skips t and says what to install.
func newGuest(t *testing.T) *guest {
	t.Helper()
	if _, err := exec.LookPath(emulator); err != nil {
		t.Skipf("%s is not installed: apt install --no-install-recommends qemu-system-x86", emulator)
	}
	dir := harness.TestFolder(t)
	g := &guest{kernel: findKernel(t), initramfs: filepath.Join(dir, "initramfs")}
	requireStatic(t, harness.Kzfast(t))
	build := exec.Command("go", "build", "-o", filepath.Join(dir, "init"), "./soak/guest")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH=amd64")
	harness.Output(t, build)
	store, _ := harness.MakeCertificate(t, "127.0.0.1")

	archive := appendCPIO(nil, "bin", syscall.S_IFDIR|0o755, nil)
	archive = appendCPIO(archive, "bin/kzfast", syscall.S_IFREG|0o755, harness.ReadFile(t, harness.Kzfast(t)))
	archive = appendCPIO(archive, "init", syscall.S_IFREG|0o755, harness.ReadFile(t, filepath.Join(dir, "init")))
	archive = appendCPIO(archive, "keystore.pem", syscall.S_IFREG|0o600, harness.ReadFile(t, store))
	if err := os.WriteFile(g.initramfs, appendCPIO(archive, "TRAILER!!!", 0, nil), 0o600); err != nil {
		t.Fatal(err)
	}
	return g
}

func findKernel(t *testing.T) string {
	t.Helper()
	const remedy = "apt install --no-install-recommends linux-image-cloud-amd64 (6.8 or later for the proxy's goals; " +
		"on Debian 12 a package linux-image-6.12.*-cloud-amd64), or name a file with SOAKFLAGS='-kernel FILE'"
	kernel := *largeKernel
	if kernel == "" {
		installed, _ := filepath.Glob("/boot/vmlinuz-*")
		if len(installed) == 0 {
			t.Skip("there is no kernel in /boot: " + remedy)
		}
		kernel = slices.MaxFunc(installed, func(a, b string) int { return slices.Compare(kernelVersion(a), kernelVersion(b)) })
	}
	file, err := os.Open(kernel)
	if err != nil {
		t.Skipf("%v: %s", err, remedy)
	}
	_ = file.Close()
	return kernel
}

func kernelVersion(file string) []int {
	v := make([]int, 3)
	_, _ = fmt.Sscanf(filepath.Base(file), "vmlinuz-%d.%d.%d", &v[0], &v[1], &v[2]) // what is missing stays 0
	return v
}

func requireStatic(t *testing.T, program string) {
	t.Helper()
	f, err := elf.Open(program)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if f.Machine != elf.EM_X86_64 || f.Section(".interp") != nil {
		t.Skipf("the guest cannot run %s: it needs a build with CGO_ENABLED=0 GOARCH=amd64", program)
	}
}

// appendCPIO appends a file to an archive in the kernel's "newc" format.
func appendCPIO(archive []byte, name string, mode int, content []byte) []byte {
	align := func(b []byte) []byte { return append(b, make([]byte, -len(b)&3)...) }
	// Inode, mode, user, group, links, time, size, four device numbers, length of the name, checksum.
	header := []int{len(archive), mode, 0, 0, 1, 0, len(content), 0, 0, 0, 0, len(name) + 1, 0}
	archive = append(archive, "070701"...)
	for _, field := range header {
		archive = fmt.Appendf(archive, "%08x", field)
	}
	archive = align(append(archive, name+"\x00"...))
	return align(append(archive, content...))
}

// boot runs a scenario in a guest with that many bytes of memory, and returns its figures. t fails if the scenario does
// not come to its end.
func (g *guest) boot(t *testing.T, r *report, title string, memory int, args string) figures {
	t.Helper()
	memory += 600 << 20
	if free := meminfo(t, "MemAvailable"); free < int64(memory) {
		t.Skipf("the guest needs %d MB of memory, and %d MB are available", memory>>20, free>>20)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cmd := exec.CommandContext(ctx, emulator,
		"-nodefaults", "-no-reboot", "-display", "none", "-nic", "none", "-serial", "stdio",
		"-smp", "1", "-m", fmt.Sprint(memory>>20), "-cpu", "Westmere", // has AES instructions, and no wide vectors that are slow to emulate
		"-accel", "tcg", "-icount", "shift=0,sleep=off", // an instruction takes a nanosecond, and idle time is skipped
		"-kernel", g.kernel, "-initrd", g.initramfs,
		"-append", "console=ttyS0 loglevel=2 panic=-1 nosoftlockup tsc=reliable mitigations=off init_on_alloc=0 cryptomgr.notests transparent_hugepage=madvise -- "+args)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	console, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	watchdog := time.AfterFunc(guestSilence, cancel)
	defer watchdog.Stop()
	found, began := make(figures), time.Now()
	for lines := bufio.NewScanner(console); lines.Scan(); watchdog.Reset(guestSilence) {
		var name string
		var value float64
		if _, err := fmt.Sscanf(lines.Text(), "figure %s %g", &name, &value); err == nil {
			found[name] = value
		}
		r.say("%-10s %4.0f s  %s", title, time.Since(began).Seconds(), lines.Text())
	}
	if err := cmd.Wait(); err != nil || found["done"] == 0 {
		t.Errorf("the guest has not finished its scenario (%s: %v)\n%s", emulator, cmd.ProcessState, &complaints)
	}
	found["host.cpu"] = (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	return found
}
