// Package releases builds the released versions of gregor from the git history.
package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"gregor/test/kit/reference"
)

// Latest is the number of the newest release.
const Latest = "0.4.0"

// commits has the commit of each release.
var commits = map[string]string{
	"0.1.0": "6450c97ef8f84442d4b87d39a8f16b0373e786af",
	"0.2.0": "c09a720542af603a481969bfefac7cf9b1887b59",
	"0.3.0": "988d7466ed3488e268cc9e334fcd6451ae406727",
	"0.4.0": "1542e3582bd1b80f06a19dcaef7ded549c87fd0f",
}

// Commit returns the commit of the release with a number, or "" if there is no such release.
func Commit(number string) string { return commits[number] }

// Build returns the binary of the release with a number, from the cache if it is there.
func Build(number string) (string, error) {
	commit, ok := commits[number]
	if !ok {
		return "", fmt.Errorf("no release has the number %q", number)
	}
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
	if err := run(reference.Root(), "git", "archive", "--output", filepath.Join(source, "source.tar"), commit); err != nil {
		return "", fmt.Errorf(
			"cannot read commit %.7s in %s. A release is built from the git history: use a clone, and in a shallow one run git fetch --unshallow.\n%w",
			commit, reference.Root(), err)
	}
	if err := run(source, "tar", "-xf", "source.tar"); err != nil {
		return "", err
	}
	// With the flags of cmd/gregor/build.sh, the compiled standard library and modules are shared
	// with the current build.
	err = run(source, "go", "build", "-trimpath", "-buildvcs=false", "-gcflags=all=-dwarf=false", "-ldflags=-s -w",
		"-o", "built", "./cmd/gregor")
	if err != nil {
		return "", err
	}
	return binary, os.Rename(filepath.Join(source, "built"), binary)
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0", "GOGC=400", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
