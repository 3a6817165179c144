package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// newer makes packages of the same program under a higher version, and returns their folder.
func newer(t *testing.T) string {
	t.Helper()
	r := &release{source: "..", out: t.TempDir(), work: t.TempDir(), version: "999"}
	if err := r.identify(); err != nil {
		t.Fatal(err)
	}
	files := unpacked(t)
	for _, name := range []string{"completions", "man", "schema", licenceFile} {
		run(t, "cp", "-r", filepath.Join(files, name), r.work)
	}
	run(t, "cp", "-r", files, r.folder(here))
	if err := r.packages(here); err != nil {
		t.Fatal(err)
	}
	return r.out
}

// TestPackages installs each package as a stranger would, upgrades it under an open connection, and
// removes it.
func TestPackages(t *testing.T) {
	next := newer(t)
	t.Run("Debian", func(t *testing.T) { debianPackage(t, next) })
	t.Run("RedHat", func(t *testing.T) { redHatPackage(t, next) })
}

func debianPackage(t *testing.T, next string) {
	deb := filepath.Base(artefact(t, "*_"+here.processor+".deb"))
	m := newNetwork(t).boot("debian")[0]
	m.run("apt-get install -qq -y /release/" + deb)
	m.until("it takes clients", "kzfast healthcheck --ready")
	if got := m.run("stat -c %U /proc/$(systemctl show -P MainPID kzfast)"); strings.TrimSpace(got) != "kzfast" {
		t.Errorf("it runs as %s", got)
	}
	if out := m.run("systemd-analyze verify --man=no kzfast.service 2>&1"); out != "" {
		t.Errorf("systemd-analyze verify: %s", out)
	}
	m.run("systemd-analyze security --threshold=20 kzfast.service") // 2.0
	m.run("kzfast check /etc/kzfast/member.xml; kzfast members; kzfast doctor; kzfast commandcenter --print; test -s /usr/share/kzfast/kzfast.xsd; test -e /usr/share/man/man1/kzfast.1.gz")

	client := converse(t, m.shell("exec kzfast client ws://localhost:8080/echo"))
	client.say("before")
	process := m.run("systemctl show -P MainPID kzfast")

	m.copy(filepath.Join(next, "*_"+here.processor+".deb"), "/root/newer.deb")
	m.run("cp /usr/bin/kzfast /root/ && kzfast upgrade --watch 0s /root/kzfast && test -e /usr/bin/kzfast.before")
	m.run("apt-get install -qq -y /root/newer.deb")
	if now := m.run("systemctl show -P MainPID kzfast"); now != process {
		t.Errorf("the upgrade has started a new process: %s", now)
	}
	m.run("! test -e /usr/bin/kzfast.before && readlink /proc/" + strings.TrimSpace(process) + "/exe | grep -x /usr/bin/kzfast")
	client.say("after")
	if strings.Count(client.said(), "open:") != 1 {
		t.Errorf("the client has lost its connection:\n%s", client.said())
	}

	m.run("echo '<' >>/etc/kzfast/member.xml")
	if out, err := m.try("systemctl reload kzfast"); err == nil {
		t.Errorf("a reload of a damaged configuration has passed: %s", out)
	}
	client.say("still here")

	m.run("apt-get remove -qq -y kzfast")
	m.run("! stat -c %U /proc/[0-9]* | grep kzfast && ! systemctl is-active kzfast && test -e /etc/kzfast/member.xml")
	m.run("apt-get purge -qq -y kzfast && ! ls -d /etc/kzfast /var/l*/kzfast /etc/systemd/system/*/kzfast.service /usr/bin/kzfast* 2>/dev/null")
	m.run("apt-get install -qq -y /release/" + deb)
	m.until("it takes clients again", "kzfast healthcheck --ready")
}

// redHatPackage has rpm and systemd run the scripts of the package. What is peculiar to Red Hat is not there.
func redHatPackage(t *testing.T, next string) {
	processor := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[here.processor]
	rpm := filepath.Base(artefact(t, "*."+processor+".rpm"))
	m := newNetwork(t).boot("redhat")[0]
	m.run("rpm --nodeps --install /release/" + rpm)
	m.run("systemctl enable --quiet --now kzfast")
	m.until("it takes clients", "kzfast healthcheck --ready")
	m.run("rpm --verify --nodeps kzfast")
	client := converse(t, m.shell("exec kzfast client ws://localhost:8080/echo"))
	client.say("before")
	process := m.run("systemctl show -P MainPID kzfast")

	m.run("echo '<!-- mine -->' >>/etc/kzfast/member.xml")
	m.copy(filepath.Join(next, "*."+processor+".rpm"), "/root/newer.rpm")
	m.run("rpm --nodeps --upgrade /root/newer.rpm && tail -1 /etc/kzfast/member.xml | grep mine")
	if now := m.run("systemctl show -P MainPID kzfast"); now != process {
		t.Errorf("the upgrade has started a new process: %s", now)
	}
	client.say("after")

	m.run("rpm --erase kzfast && ! stat -c %U /proc/[0-9]* | grep kzfast && ! systemctl is-active kzfast && ! test -e /usr/bin/kzfast")
}

// copy brings a file of this machine into the other one.
func (m *machine) copy(pattern, to string) {
	m.t.Helper()
	found, err := filepath.Glob(pattern)
	if err != nil || len(found) != 1 {
		m.t.Fatalf("%s: %v, %v", pattern, found, err)
	}
	from, err := os.Open(found[0])
	if err != nil {
		m.t.Fatal(err)
	}
	defer from.Close()
	cmd := m.shell("cat >" + to)
	cmd.Stdin = from
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("%s: %v\n%s", to, err, out)
	}
}

// TestArchive runs the program where it was unpacked, as anybody.
func TestArchive(t *testing.T) {
	dir := unpacked(t)
	if out := run(t, dir+"/kzfast", "check", dir+"/member.xml"); !strings.Contains(out, "0 error(s), 0 warning(s)") {
		t.Error(out)
	}
	if out, err := exec.Command("ldd", dir+"/kzfast").CombinedOutput(); err == nil {
		t.Errorf("the program needs libraries: %s", out)
	}
}
