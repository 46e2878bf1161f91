package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/releases"
)

// release is an earlier gregor release, whose data the current build must be able to read.
type release struct {
	number string
	// hasLogins is true if the release has logins, ACLs and delegation tokens.
	hasLogins bool
	// hasTiering is true if the release supports tiered storage. Such a release also has the schema
	// registry and the migration from ZooKeeper to KRaft.
	hasTiering bool
	binary     string
}

// released are all released versions, the oldest first.
var released = []release{
	{number: "0.1.0"},
	{number: "0.2.0", hasLogins: true},
	{number: "0.3.0", hasLogins: true, hasTiering: true},
	{number: "0.4.0", hasLogins: true, hasTiering: true},
}

func TestMain(m *testing.M) {
	if os.Getenv("GREGOR_UPGRADE") == "" {
		fmt.Println("builds old versions from git: run make upgrade")
		return
	}
	kit.Main(m)
}

// fromReleases runs a test for each released version.
func fromReleases(t *testing.T, test func(t *testing.T, old release)) {
	fromSomeReleases(t, func(release) bool { return true }, test)
}

func isLatest(r release) bool       { return r.number == releases.Latest }
func isOutdated(r release) bool     { return !isLatest(r) }
func withTiering(r release) bool    { return r.hasTiering }
func withoutTiering(r release) bool { return !r.hasTiering }

// building lets one release be built at a time, and each only once.
var building sync.Mutex

func build(t *testing.T, number string) string {
	building.Lock()
	defer building.Unlock()
	binary, err := releases.Build(number)
	kit.Must(t, err)
	return binary
}

// fromSomeReleases runs a test for each earlier release that satisfies the predicate.
func fromSomeReleases(t *testing.T, applies func(release) bool, test func(t *testing.T, old release)) {
	t.Parallel()
	for _, old := range released {
		if !applies(old) {
			continue
		}
		t.Run(old.number, func(t *testing.T) {
			if testing.Short() && !isLatest(old) {
				t.Skip("-short tests only the latest release")
			}
			t.Parallel()
			old.binary = build(t, old.number)
			test(t, old)
		})
	}
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
