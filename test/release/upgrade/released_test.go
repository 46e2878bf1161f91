package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/releases"
)

// release is an earlier gregor release, whose data the current build must be able to read.
type release struct {
	number string
	// oldFormat is true if the release writes data format 1, as described in
	// docs/operate/upgrade.md. Such a release refuses to start after the cluster's feature levels
	// have been raised.
	oldFormat bool
	// hasLogins is true if the release has logins, ACLs and delegation tokens.
	hasLogins bool
	// hasTiering is true if the release supports tiered storage. Such a release also has the schema
	// registry and the migration from ZooKeeper to KRaft.
	hasTiering bool
	binary     string
}

// released are all released versions, the oldest first.
var released = []release{
	{number: "0.1.0", oldFormat: true},
	{number: "0.2.0", hasLogins: true},
	{number: "0.3.0", hasLogins: true, hasTiering: true},
}

func TestMain(m *testing.M) {
	if os.Getenv("GREGOR_UPGRADE") == "" {
		fmt.Println("builds old versions from git: run make upgrade")
		return
	}
	for i, r := range released {
		binary, err := releases.Build(r.number)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		released[i].binary = binary
	}
	kit.Main(m)
}

// fromReleases runs a test for each released version.
func fromReleases(t *testing.T, test func(t *testing.T, old release)) {
	fromSomeReleases(t, func(release) bool { return true }, test)
}

func withTiering(r release) bool    { return r.hasTiering }
func withoutTiering(r release) bool { return !r.hasTiering }

// fromSomeReleases runs a test for each earlier release that satisfies the predicate.
func fromSomeReleases(t *testing.T, applies func(release) bool, test func(t *testing.T, old release)) {
	t.Parallel()
	for _, old := range released {
		if !applies(old) {
			continue
		}
		t.Run(old.number, func(t *testing.T) {
			t.Parallel()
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
