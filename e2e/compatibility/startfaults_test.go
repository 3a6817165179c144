//go:build linux

package compatibility

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The faults of startSteps that concern files. startnetwork_test.go has the others.

// remove returns a fault that moves files or folders away.
func (k *takeover) remove(names ...string) fault {
	move := func(from, to string) {
		for _, name := range names {
			k.must(os.Rename(k.path(name+from), k.path(name+to)))
		}
	}
	return fault{spoil: func() { move("", ".gone") }, repair: func() { move(".gone", "") }}
}

// replaceByFile returns a fault that puts a regular file in the place of a folder.
func (k *takeover) replaceByFile(name string) fault {
	away := k.remove(name)
	return fault{
		spoil:  func() { away.spoil(); k.write(name, "") },
		repair: func() { k.must(os.Remove(k.path(name))); away.repair() },
	}
}

// responds reports whether a GET of a URL has a status.
func responds(url string, status int) bool {
	client := &http.Client{Timeout: harness.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get(url)
	return err == nil && resp.Body.Close() == nil && resp.StatusCode == status
}

// accepts reports whether somebody listens at an address.
func accepts(network, addr string) bool {
	c, err := net.Dial(network, addr)
	return err == nil && c.Close() == nil
}

// shortFolder returns a folder whose path leaves room for the name of a socket.
func (k *takeover) shortFolder() string {
	dir, err := os.MkdirTemp(harness.Scratch, "")
	k.must(err)
	return dir
}

func forbiddenLog(k *takeover) fault {
	k.runBy(unprivileged(k.t))
	log := k.logTo("access.log")
	return fault{
		spoil:      func() { k.giveAway(log) },
		repair:     func() { k.must(os.Chown(log, 0, 0)) },
		afterwards: func() bool { return k.logsRequests(log) },
	}
}

func lostLogFolder(k *takeover) fault {
	log := k.logTo("logs/access.log")
	f := k.remove("logs")
	f.afterwards = func() bool { return k.logsRequests(log) }
	return f
}

// cat exits when the last writer closes the pipe.
func pipeThatCatReads(k *takeover) fault {
	startReader := k.logToPipe()
	cat := startReader()
	return fault{
		spoil: func() {
			if !k.hasOpen(k.path("pipe")) {
				cat.Exit(harness.Patience)
			}
		},
		meanwhile: func() bool { return k.old != harness.Kzfast(k.t) || !cat.Ended() && k.logsRequests(cat.File) },
		repair: func() {
			if cat.Ended() {
				k.WantAlarm(k.t, resourceMissing, "without a reader")
				cat = startReader()
			}
		},
		afterwards: func() bool { return k.logsRequests(cat.File) },
	}
}

func pipeWithoutReader(k *takeover) fault {
	startReader := k.logToPipe()
	cat := startReader()
	return fault{
		spoil:      cat.Kill,
		repair:     func() { cat = startReader() },
		afterwards: func() bool { return k.logsRequests(cat.File) },
	}
}

// The file of this socket must not stand in the way of the next process.
func profileSocket(k *takeover) fault {
	socket := filepath.Join(k.shortFolder(), "pprof")
	k.addFlags("--pprof unix:" + socket)
	return fault{spoil: func() {}, meanwhile: func() bool { return accepts("unix", socket) }}
}

func lostProfileFolder(k *takeover) fault {
	dir := k.shortFolder()
	k.addFlags("--pprof unix:" + dir + "/pprof")
	return fault{
		spoil:      func() { k.must(os.RemoveAll(dir)) },
		repair:     func() { k.must(os.Mkdir(dir, 0o700)) },
		afterwards: func() bool { return accepts("unix", dir+"/pprof") },
	}
}

// The users, the operators' tokens and an empty page are gone, and the cluster's key has become public.
func lostConfiguration(k *takeover) fault {
	users := k.write("files/users.xml", `<jaas-config><user><name>joe</name><password>welcome</password><role-name>USER</role-name></user>
<role><name>USER</name></role></jaas-config>`)
	key := harness.ClusterKey(k.t)
	k.settings = harness.Elements("kz:admin.token-file", k.write("files/tokens", "robot viewer "+strings.Repeat("x", 32)))
	k.services = k.clusterAt(k.freeAddr(), harness.Elements("kz:key-file", key)) +
		harness.Svc("private", "echo", "ws", "/private", "", "<realm-name>people</realm-name><authorization-constraint><require-role>USER</require-role></authorization-constraint>") +
		harness.Svc("page", "http.response", "http", "/page", "", harness.Props("kz:body.file", k.write("files/empty.html", ""))) +
		`<security><realm><name>people</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module>
<type>file</type><success>required</success><options><file>` + users + `</file></options></login-module></login-modules></authentication></realm></security>`
	status := func(lines ...string) int {
		r, err := harness.Ask(k.dial, k.Addr(), "ws://"+k.Addr()+"/private", lines...)
		k.must(err)
		return r.Status
	}
	away := k.remove("files")
	return fault{
		spoil:  func() { away.spoil(); k.must(os.Chmod(key, 0o644)) },
		repair: away.repair,
		meanwhile: func() bool {
			return status() == http.StatusUnauthorized && status("Authorization: Basic am9lOndlbGNvbWU=") == http.StatusSwitchingProtocols
		},
	}
}

// serveTLS adds an accept with TLS, and one that also requires a client certificate. Their files are in a folder. It returns
// a function that reports whether both do their job.
func (k *takeover) serveTLS(folder string) (works func() bool) {
	store, authority := harness.MakeCertificate(k.t, k.IP)
	keys := k.write(folder+"/keys.pem", string(harness.ReadFile(k.t, store)))
	trust := k.write(folder+"/trust.pem", string(harness.ReadFile(k.t, authority)))
	public, mutual := k.freeAddr(), k.freeAddr()
	k.services += echoAt("wss://"+public+"/", "") + echoAt("wss://"+mutual+"/", harness.Options("ssl.verify-client", "required")) +
		"<security><keystore><file>" + keys + "</file></keystore><truststore><file>" + trust + "</file></truststore></security>"
	dial := harness.DialerOverTLS(k.t, authority)
	return func() bool {
		r, err := harness.Ask(dial, public, "wss://"+public+"/")
		_, refusal := harness.Ask(dial, mutual, "wss://"+mutual+"/")
		return err == nil && r.Status == http.StatusSwitchingProtocols && strings.Contains(fmt.Sprint(refusal), tls.AlertError(116).Error())
	}
}

func lostCertificates(k *takeover) fault {
	works := k.serveTLS("tls")
	f := k.remove("tls/keys.pem", "tls/trust.pem")
	f.meanwhile, f.afterwards = works, works
	return f
}

// The storage has become a file, and the DNS command is gone. No CA listens at the address of the directory.
func lostACMEStorage(k *takeover) fault {
	command := k.write("acme/dns", "#!/bin/sh\n")
	k.must(os.Chmod(command, 0o700))
	addr := k.freeAddr()
	_, port, _ := strings.Cut(addr, ":")
	k.services = echoAt("wss://gw.example.com:"+port+"/", harness.Options("wss.bind", addr)) + "<security><kz:acme>" +
		harness.Elements("kz:directory", "https://"+k.freeAddr()+"/", "kz:storage", k.path("acme"), "kz:dns-command", command) + "</kz:acme></security>"
	return k.replaceByFile("acme")
}

// serveFiles adds a directory service, and returns a function that reports whether it works.
func (k *takeover) serveFiles(folder string) (works func() bool) {
	k.write(folder+"/index.html", "hello")
	k.services = harness.Svc("files", "directory", "http", "/files", "", harness.Props("directory", "file://"+k.path(folder))) + k.services
	return func() bool { return responds("http://"+k.Addr()+"/files/index.html", http.StatusOK) }
}

func fileForDirectory(k *takeover) fault {
	f := k.replaceByFile("web")
	f.afterwards = k.serveFiles("web")
	return f
}

// A gateway without a file looks at the directory that its flags name when it writes its configuration.
func lostFilesOfFlags(k *takeover) fault {
	k.write("web/index.html", "hello")
	k.runFromFlags(fmt.Sprintf("--front http://%s/ --files %s --behind /echo=echo", k.Addr(), k.path("web")))
	f := k.remove("web")
	f.afterwards = func() bool { return responds("http://"+k.Addr()+"/index.html", http.StatusOK) }
	return f
}

// The certificates, the pages and the access log are on a file server that stops responding. It is a FUSE mount in the
// member's own namespace, whose requests nobody reads.
func silentFileServer(k *takeover) fault {
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil || !harness.CanHaveDNS() {
		k.t.Skipf("needs /dev/fuse, and root for a mount namespace: %v", err)
	}
	k.t.Cleanup(func() { _ = device.Close() })
	nsenter := harness.Installed(k.t, "nsenter", "util-linux")
	inNamespace := func(argv ...string) *exec.Cmd {
		return exec.Command(nsenter, append([]string{"--mount", "--target", harness.Itoa(k.Cmd.Process.Pid)}, argv...)...)
	}
	k.runBy("unshare --mount")
	servesTLS, servesFiles, log := k.serveTLS("share"), k.serveFiles("share/web"), k.logTo("share/access.log")
	return fault{
		spoil: func() {
			mount := inNamespace("mount", "-i", "-t", "fuse", "-o", "fd=3,rootmode=40000,user_id=0,group_id=0", "silent", k.path("share"))
			mount.ExtraFiles = []*os.File{device}
			if out, err := mount.CombinedOutput(); err != nil {
				k.t.Skipf("needs a FUSE mount: %s", out)
			}
		},
		meanwhile: servesTLS,
		repair: func() {
			k.must(device.Close())
			harness.Output(k.t, inNamespace("umount", "--lazy", "--no-canonicalize", k.path("share")))
		},
		afterwards: func() bool { return servesFiles() && k.logsRequests(log) },
	}
}

// A first start does without a socket in a folder that others may write to.
func unsafeAdminFolder(k *takeover) fault {
	dir := k.shortFolder()
	k.settings = harness.Elements("kz:admin.socket", dir+"/admin")
	return fault{
		spoil:      func() { k.must(os.Chmod(dir, 0o777)) },
		afterwards: func() bool { return k.command(harness.Kzfast(k.t), "members").Run() == nil },
	}
}

// Without the socket, only the log and the metrics show the alarm.
func blockedAdminSocket(k *takeover) fault {
	socket := filepath.Join(k.shortFolder(), "admin")
	k.nextSettings = harness.Elements("kz:admin.socket", socket)
	return fault{
		spoil: func() { k.must(os.Mkdir(socket, 0o700)) },
		repair: func() {
			k.WaitFor("resource missing", 0, harness.Patience)
			k.must(os.Remove(socket))
		},
		afterwards: func() bool { return accepts("unix", socket) },
	}
}

// fill writes to a descriptor that does not block, until it is full.
func fill(fd int) {
	for _, size := range []int{4096, 1} {
		for err := error(nil); err == nil; {
			_, err = syscall.Write(fd, make([]byte, size))
		}
	}
}

func fullNotifySocket(k *takeover) fault {
	addr := &net.UnixAddr{Net: "unixgram", Name: filepath.Join(k.shortFolder(), "notify")}
	manager, err := net.ListenUnixgram("unixgram", addr)
	k.must(err)
	k.t.Cleanup(func() { _ = manager.Close() })
	k.Env = []string{"NOTIFY_SOCKET=" + addr.Name}
	return fault{
		spoil: func() {
			for isFull := false; !isFull; { // each sender has a limit too
				fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
				k.must(errors.Join(err, syscall.Connect(fd, &syscall.SockaddrUnix{Name: addr.Name})))
				_, err = syscall.Write(fd, []byte{0})
				isFull = err != nil
				fill(fd)
				k.must(syscall.Close(fd))
			}
		},
		afterwards: func() bool { // the last message is from the end of this reload
			message := make([]byte, 4096)
			k.must(manager.SetReadDeadline(time.Now().Add(harness.Patience)))
			for {
				n, err := manager.Read(message)
				k.must(err)
				if text := string(message[:n]); strings.HasPrefix(text, "READY=1") && !strings.HasSuffix(text, "STATUS=running") {
					return true
				}
			}
		},
	}
}

// A gateway without a backend prints a note there.
func fullStandardError(k *takeover) fault {
	k.must(syscall.Mkfifo(k.path("stderr"), 0o600))
	fd, err := syscall.Open(k.path("stderr"), syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	k.must(err)
	k.t.Cleanup(func() { _ = syscall.Close(fd) })
	k.F.Spec.Shell = "exec 2>" + k.path("stderr") + ";"
	k.runFromFlags("--front " + k.URI())
	return fault{spoil: func() { fill(fd) }}
}
