package packages

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestClone checks that the build is reproducible: a fresh clone must yield identical release
// files.
func TestClone(t *testing.T) {
	kit.SoakOnly(t)
	begin(t)
	clone := t.TempDir()
	host(t, clone, "umask 077\n"+cloneHere+`touch config/local.properties; TZ=Asia/Tokyo GO_LDFLAGS=-buildid=x make dist
		cd "$1/build/dist"; sha256sum --check SHA256SUMS "$2/build/dist/SHA256SUMS"`, kit.Root(), clone)
}

// TestMakeInstall runs `make install` and `make uninstall` in a fresh Git clone. The installed
// files must be readable by all users.
func TestMakeInstall(t *testing.T) {
	begin(t)
	clone := t.TempDir()
	host(t, clone, "umask 077\n"+cloneHere+"touch config/local.properties", kit.Root())
	host(t, clone, `set -x; umask 077; prefix="$1/my programs"
		mkdir build; tar -C build --strip-components=2 --touch --wildcards -xf "$2" '*/bin/gregor' # saves a build
		(umask 022; mkdir -p "$prefix/bin"; echo other >"$prefix/bin/kafka-configs")
		make install PREFIX="$prefix"; make install PREFIX="$prefix"
		"$prefix/bin/gregor" version | grep "$(git rev-parse HEAD)"
		"$prefix/bin/kafka-server-start.sh" none 2>&1 | grep "$prefix/lib/gregor/config/server.properties is a sample"
		test -z "$(find "$prefix" ! -perm -o=r)"
		"$prefix/bin/kafka-topics" --version
		make uninstall PREFIX="$prefix"
		grep -x other "$prefix/bin/kafka-configs"; rm "$prefix/bin/kafka-configs"
		test -z "$(find "$prefix" ! -type d)"`, t.TempDir(), artifact(t, dist(), platform+".tar.gz"))
}

// TestInventory: the SBOM and the licenses name each module in the binary.
func TestInventory(t *testing.T) {
	begin(t)
	dir := t.TempDir()
	modules := host(t, dir, `tar --strip-components=1 -xf "$1"; go version -m bin/gregor | grep -w dep`,
		artifact(t, dist(), platform+".tar.gz"))
	type component struct{ Name, Version string }
	var sbom struct{ Components []component }
	check(t, json.Unmarshal([]byte(read(t, artifact(t, dist(), platform+".cdx.json"))), &sbom))
	licenses := read(t, dir+"/THIRD_PARTY_LICENSES")
	for line := range strings.Lines(modules) {
		if m := strings.Fields(line); !slices.Contains(sbom.Components, component{m[1], m[2]}) ||
			!strings.Contains(licenses, "==== "+m[1]+" "+m[2]) {
			t.Errorf("%s is missing", m[1])
		}
	}
}
