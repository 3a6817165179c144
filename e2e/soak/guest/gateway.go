//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	program     = "/bin/kzfast"
	configFile  = "/tmp/member.xml"
	logFile     = "/tmp/member.log"
	adminSocket = "/tmp/member.sock"
	cgroupRoot  = "/sys/fs/cgroup"
	// gatewayGroup has the gateway and its children, and commandGroup the operator's commands.
	gatewayGroup = cgroupRoot + "/gateway"
	commandGroup = cgroupRoot + "/commands"

	frontPort   = 8000
	frontAddr   = "127.0.0.1:8000"
	probeAddr   = "127.0.0.1:8001"
	backendPort = 9000
	feedPort    = 9001
)

// A gateway is the process under test.
type gateway struct {
	process *os.Process
	ended   chan struct{}
}

// service returns the configuration of a service at /name.
func service(scheme, name, kind, more string) string {
	return fmt.Sprintf("<service><name>%s</name><accept>%s://%s/%[1]s</accept>%[4]s<type>%s</type></service>\n", name, scheme, frontAddr, more, kind)
}

func writeConfig(services string) error {
	return os.WriteFile(configFile, []byte(`<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
`+services+`<kz:gateway><kz:admin.socket>`+adminSocket+`</kz:admin.socket><kz:probe.listen>`+probeAddr+`</kz:probe.listen>
<kz:probe.metrics>enabled</kz:probe.metrics></kz:gateway></gateway-config>`), 0o600)
}

// startGateway returns when the gateway is at rest. limit is its memory in bytes, or "max".
func startGateway(services string, limit any) (*gateway, error) {
	err := errors.Join(
		writeConfig(services),
		os.Mkdir(gatewayGroup, 0o755), writeSetting(gatewayGroup+"/memory.max", limit),
		os.Mkdir(commandGroup, 0o755), writeSetting(commandGroup+"/cpu.idle", 1), // they take no time from the gateway
	)
	if err != nil {
		return nil, err
	}
	log, err := os.Create(logFile)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.Command(program, "-config", configFile)
	cmd.Stdout, cmd.Stderr = log, log
	if err := startIn(gatewayGroup, cmd); err != nil {
		return nil, err
	}
	g := &gateway{process: cmd.Process, ended: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // any end is a failure
		close(g.ended)
	}()
	for end := time.Now().Add(patience); g.isAlive() && time.Now().Before(end); sleep(100 * time.Millisecond) {
		if c, err := net.Dial("tcp", frontAddr); err == nil {
			g.settle()
			return g, c.Close()
		}
	}
	return nil, errors.New("the gateway does not start")
}

func startIn(group string, cmd *exec.Cmd) error {
	dir, err := os.Open(group)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	cmd.Dir, cmd.Env = "/tmp", []string{"HOME=/tmp"}
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(dir.Fd())}
	return cmd.Start()
}

// command runs an operator's command and returns its output.
func command(args ...string) ([]byte, error) {
	var out, errOut bytes.Buffer
	cmd := exec.Command(program, append(args, "--socket", adminSocket)...)
	cmd.Stdout, cmd.Stderr = &out, &errOut
	err := startIn(commandGroup, cmd)
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		return nil, fmt.Errorf("kzfast %s: %w\n%s%s", strings.Join(args, " "), err, &out, &errOut)
	}
	return out.Bytes(), nil
}

func (g *gateway) isAlive() bool {
	select {
	case <-g.ended:
		return false
	default:
		return true
	}
}

// settle waits until the gateway has finished what it does in the background, or for a minute.
func (g *gateway) settle() {
	const window = 250 * time.Millisecond
	for range time.Minute / window {
		before := g.cpu()
		sleep(window)
		if g.cpu()-before < window/10 {
			return
		}
	}
}

// cpu returns the processor time that the gateway has used, in the kernel too.
func (g *gateway) cpu() time.Duration {
	return time.Duration(readNumber(gatewayGroup+"/cpu.stat", "usage_usec")) * time.Microsecond
}

// resident returns the bytes of the process that are in memory.
func (g *gateway) resident() int { return readNumber(g.procFile("status"), "VmRSS:") << 10 }

// charged returns the bytes that count against the gateway's limit: its processes, their files in memory and sockets.
func (g *gateway) charged() int { return readNumber(gatewayGroup+"/memory.current", "") }

// image identifies one execution of a program, by addresses that the kernel chooses at random.
func (g *gateway) image() string {
	vector, _ := os.ReadFile(g.procFile("auxv"))
	return string(vector)
}

func (g *gateway) procFile(name string) string {
	return fmt.Sprintf("/proc/%d/%s", g.process.Pid, name)
}

// readNumber returns the number behind key at the start of a line of a kernel's file, or 0.
func readNumber(file, key string) int {
	text, _ := os.ReadFile(file)
	return numberIn(text, key)
}

func numberIn(text []byte, key string) int {
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, key); ok {
			digits, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			n, _ := strconv.Atoi(digits)
			return n
		}
	}
	return 0
}

func logTail() []byte {
	text, _ := os.ReadFile(logFile)
	return text[max(len(text)-3000, 0):]
}
