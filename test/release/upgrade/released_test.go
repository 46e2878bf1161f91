package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"gregor/test/kit"
)

// release is an earlier gregor release, whose data the current build must be able to read.
type release struct {
	number, commit string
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

// releases are all released versions, the oldest first.
var releases = []release{
	{number: "0.1.0", commit: "6450c97ef8f84442d4b87d39a8f16b0373e786af", oldFormat: true},
	{number: "0.2.0", commit: "c09a720542af603a481969bfefac7cf9b1887b59", hasLogins: true},
	{number: "0.3.0", commit: "988d7466ed3488e268cc9e334fcd6451ae406727", hasLogins: true, hasTiering: true},
}

func TestMain(m *testing.M) {
	if os.Getenv("GREGOR_UPGRADE") == "" {
		fmt.Println("builds old versions from git: run make upgrade")
		return
	}
	for i, r := range releases {
		binary, err := build(r.commit)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		releases[i].binary = binary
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
	for _, old := range releases {
		if !applies(old) {
			continue
		}
		t.Run(old.number, func(t *testing.T) {
			t.Parallel()
			test(t, old)
		})
	}
}

// build returns the binary of a commit, from the cache if it is there.
func build(commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("no place for the old binary: %w", err)
	}
	cache = filepath.Join(cache, "gregor-upgrade")
	binary := filepath.Join(cache, fmt.Sprintf("gregor-%.12s-%s-%s", commit, runtime.GOOS, runtime.GOARCH))
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	source, err := os.MkdirTemp(cache, "source-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	if err := run(kit.Root(), "git", "archive", "--output", filepath.Join(source, "source.tar"), commit); err != nil {
		return "", fmt.Errorf(
			"cannot read commit %.7s in %s. The test needs git and the history: use a clone, and in a shallow one run git fetch --unshallow.\n%w",
			commit, kit.Root(), err)
	}
	if err := run(source, "tar", "-xf", "source.tar"); err != nil {
		return "", err
	}
	if err := run(source, "go", "build", "-trimpath", "-buildvcs=false", "-o", "built", "./cmd/gregor"); err != nil {
		return "", err
	}
	return binary, os.Rename(filepath.Join(source, "built"), binary)
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
