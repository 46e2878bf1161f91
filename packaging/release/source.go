package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// source describes the git checkout in the working directory, from which the release is built.
type source struct {
	versions
	// time is the commit time, which becomes the modification time of every packaged file.
	time time.Time
	// files contains only files that git tracks, so that no local file gets into a release.
	files tree
	// standIns describes the images that gregor's image replaces.
	standIns []standIn
}

func readSource() (*source, error) {
	v, err := readVersions()
	if err != nil {
		return nil, err
	}
	s := &source{versions: v}
	date, err := output(nil, "git", "log", "-1", "--no-show-signature", "--format=%ct")
	if err != nil {
		return nil, err
	}
	seconds, err := strconv.ParseInt(date, 10, 64)
	if err != nil {
		return nil, err
	}
	s.time = time.Unix(seconds, 0).UTC()
	names, err := output(nil, append([]string{"git", "ls-files", "-z", "bin", "packaging"}, shipped...)...)
	if err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(names, "\x00"), "\x00") {
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		s.files = append(s.files, file{path: name, mode: 0o644, data: data})
	}
	s.standIns, err = readStandIns()
	return s, err
}

// program is a compiled gregor.
type program []byte

// compileGregor builds gregor with profile-guided optimization.
func compileGregor(system, arch, profile string) (program, error) {
	dir, err := os.MkdirTemp("", "gregor-release-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	// Override the Go environment, so that the build machine's settings do not affect the binary.
	env := []string{
		"GOOS=" + system, "GOARCH=" + arch, "GOAMD64=v1", "GOARM64=v8.0", "CGO_ENABLED=0", "GOFLAGS=-mod=readonly", "GOWORK=off",
		"GOEXPERIMENT=", "GOFIPS140=off", "GO_LDFLAGS=",
	}
	out := filepath.Join(dir, "program")
	if _, err := output(env, "cmd/gregor/build.sh", "-o", out, "-pgo", profile); err != nil {
		return nil, err
	}
	return os.ReadFile(out)
}

// shipped lists what each archive and package has beside the programs.
var shipped = []string{"config", "docs", "examples", "LICENSE", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"}

// home returns the contents of an archive: the programs, the samples, the manual with its examples,
// and the licenses.
func (s *source) home(gregor program, programs tree) (tree, error) {
	licenses, err := thirdPartyLicenses(gregor)
	return slices.Concat(programs, s.files.only(shipped...), tree{licenses}), err
}

// programs returns the contents of bin/: gregor, and links to it for each of Kafka's scripts, with
// and without .sh.
func (s *source) programs(gregor program) tree {
	t := tree{{path: "bin/gregor", mode: 0o755, data: gregor}}
	for _, script := range s.files.only("bin") {
		if strings.HasSuffix(script.path, ".sh") || isConfluents(script.path) {
			t = append(t, link(script.path, "gregor"))
		}
	}
	return t
}

// isConfluents reports whether the path is a Confluent-style tool name, which has no .sh suffix. An
// example is bin/kafka-topics.
func isConfluents(path string) bool {
	return strings.HasPrefix(path, "bin/") && strings.Contains(path, "-") && filepath.Ext(path) == ""
}

func goCommand() string { return cmp.Or(os.Getenv("GO"), "go") }

// output runs a command with additional environment variables, and returns its output.
func output(env []string, command ...string) (string, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(command, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}
