package packages

import (
	"debug/macho"
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/docker"
)

// debianWithWine builds a Debian 13 root file system that includes Wine. The host's Wine may be too
// old to run programs built with the current Go.
var debianWithWine = shared("wine.tar", `root=$2/debian-trixie-wine.tar
	if [ ! -f "$root" ]; then
		mkdir -p "$2"
		mmdebstrap --quiet --variant=essential --include=wine,wine64 trixie "$root.$$.tar"
		mv "$root.$$.tar" "$root"
	fi
	ln -s "$root" wine.tar`)

// beginPlatform skips the test unless it is run by `make platforms`. These tests do not run in
// parallel, because emulation needs all CPUs.
func beginPlatform(t *testing.T) {
	if os.Getenv("GREGOR_PLATFORMS") == "" {
		t.Skip("run make platforms")
	}
}

func withQemu() string {
	return filepath.Join(kit.Root(), "test", "release", "packages", "testdata", "with-qemu")
}

// The test runs `gregor tutorial` from the arm64 archive under qemu.
func TestPlatformARM64(t *testing.T) {
	beginPlatform(t)
	dir := t.TempDir()
	out := host(t, dir, `tar --strip-components=1 -xf "$1"; unshare --map-root-user --mount --net "$2" bin/gregor tutorial`,
		artifact(t, dist(), "-linux-arm64.tar.gz"), withQemu())
	kit.AwaitMatch(t, func() string { return out }, "Every outcome is as the tutorial says")
}

// The programs of the arm64 image run under qemu. The engine only unpacks the image, because it
// could emulate only with a change to the whole machine.
func TestPlatformImageARM64(t *testing.T) {
	beginPlatform(t)
	e := docker.Start(t)
	e.Load(t, artifact(t, dist(), "-linux-arm64-image.tar"), "gregor")
	e.Docker(t, "create", "--name", "arm", "gregor")
	root := t.TempDir()
	e.MustCommand(t, "sh", "-c", `docker export arm | tar -x --no-same-owner -C "$0"`, root)
	out := host(t, root, `unshare --map-root-user --mount --net "$1" chroot . /bin/sh -ec "$2"`, withQemu(),
		`curl --version; wget --version; nc -h; /usr/bin/kafka-topics --version; echo $HOSTTYPE | sed s/64/-64/ | awk '{ print }'`)
	kit.AwaitMatch(t, func() string { return out }, "(?m)^aarch-64$")
}

// The macOS archives cannot be run on Linux. The test only checks their files, and that
// kafka-topics.sh resolves to a binary for the right CPU.
func TestPlatformMacOS(t *testing.T) {
	beginPlatform(t)
	for arch, want := range map[string]macho.Cpu{"amd64": macho.CpuAmd64, "arm64": macho.CpuArm64} {
		dir := t.TempDir()
		host(t, dir, `tar --strip-components=1 -xf "$1"; test -x bin/gregor; ls config/server.properties THIRD_PARTY_LICENSES`,
			artifact(t, dist(), "-darwin-"+arch+".tar.gz"))
		program, err := macho.Open(filepath.Join(dir, "bin", "kafka-topics.sh"))
		check(t, err)
		if program.Cpu != want {
			t.Errorf("the archive for %s has a program for %v", arch, program.Cpu)
		}
		check(t, program.Close())
	}
}

// The archive for Windows passes each case of testdata/windows under Wine.
func TestPlatformWindows(t *testing.T) {
	beginPlatform(t)
	m := newMachine(t, "windows", debianWithWine(t))
	m.env = append(m.env, "HOME=/root", "WINEDEBUG=-all", "WINEDLLOVERRIDES=mscoree=;mshtml=")
	host(t, m.root, `unzip -q "$1"; mv gregor-* "my gregor"`, artifact(t, dist(), "-windows-amd64.zip"))
	m.write("/windows", read(t, "testdata/windows"))
	m.sh("wineboot --init; wineserver --wait")
	for _, name := range []string{"tutorial", "stop", "up", "topic_names", "open_directory", "reset", "links", "clone"} {
		t.Run(name, func(t *testing.T) {
			same := *m
			same.t = t
			same.sh("/windows "+name, "(?m)^passed$")
		})
	}
}
