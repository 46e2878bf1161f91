package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"gregor/test/kit"
)

const platform = "-linux-" + runtime.GOARCH

// scratch is a temporary directory for files that several tests share.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "gregor-packages-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

func begin(t *testing.T) {
	if os.Getenv("GREGOR_PACKAGES") == "" {
		t.Skip("run make packages")
	}
	t.Parallel()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	check(t, err)
	return string(text)
}

func shell(dir, script string, args ...string) (string, error) {
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "MAKEFLAGS=", "DESKTOPS=", "ARCHS="+runtime.GOARCH)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return string(out), err
}

func host(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	out, err := shell(dir, script, args...)
	check(t, err)
	return out
}

// shared returns a function that builds a fixture shared by all tests. The first call runs the
// script in the scratch directory, and every call returns the given path within that directory. The
// script gets the repository root as $1 and a cache directory as $2.
func shared(path, script string) func(*testing.T) string {
	run := sync.OnceValue(func() error {
		cache, err := os.UserCacheDir()
		if err == nil {
			_, err = shell(scratch, script, kit.Root(), filepath.Join(cache, "gregor"))
		}
		return err
	})
	return func(t *testing.T) string {
		t.Helper()
		check(t, run())
		return filepath.Join(scratch, path)
	}
}

var debian = shared("debian.tar", `root=$2/debian-bookworm.tar
	if [ ! -f "$root" ]; then
		mkdir -p "$2"
		mmdebstrap --quiet --variant=essential --include=passwd,rpm,systemd bookworm "$root.$$.tar"
		mv "$root.$$.tar" "$root"
	fi
	ln -s "$root" debian.tar`)

// cloneHere is a shell script that clones the repository at $1 into the current directory,
// including uncommitted changes.
const cloneHere = `git clone --quiet "$1" .; git -C "$1" diff --binary HEAD | git apply --index --allow-empty
`

// nextRelease builds a made-up later release, in which the default properties files have changed.
var nextRelease = shared("next/build/release/v999.0.0-rc.1", "mkdir next; cd next\n"+cloneHere+`
	echo '# a new default' | tee -a packaging/linux/server.properties packaging/linux/zookeeper.properties
	echo 999.0.0-rc.1 >internal/base/buildinfo/VERSION
	git -c user.name=test -c user.email=test@example.org commit --quiet --no-gpg-sign -am next
	git tag --no-sign v999.0.0-rc.1
	echo 'a local change has no effect' >cmd/gregor/main.go
	make release TAG=v999.0.0-rc.1`)

const nextVersion = `gregor  999\.0\.0-rc\.1\n`

func dist() string { return filepath.Join(kit.Root(), "build", "dist") }

func artifact(t *testing.T, dir, suffix string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, "gregor-*"+suffix))
	if len(found) != 1 {
		t.Fatalf("%s has %v for %s: %v", dir, found, suffix, err)
	}
	return found[0]
}
