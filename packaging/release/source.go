package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// source is the clone in the working directory.
type source struct {
	version, commit string
	time            time.Time // of the commit; every file in a package has it
	files           tree      // only those that git knows, so that no local file gets into a release
}

func readSource() (*source, error) {
	s := &source{}
	described, err := output(nil, "cmd/gregor/version.sh")
	if err != nil {
		return nil, err
	}
	s.version, s.commit, _ = strings.Cut(described, " ")
	if s.version == "unknown" {
		return nil, errors.New("git cannot read this directory; build packages in a clone that belongs to you")
	}
	date, err := output(nil, "git", "log", "-1", "--no-show-signature", "--format=%ct")
	if err != nil {
		return nil, err
	}
	seconds, err := strconv.ParseInt(date, 10, 64)
	if err != nil {
		return nil, err
	}
	s.time = time.Unix(seconds, 0).UTC()
	names, err := output(nil, "git", "ls-files", "-z", "bin", "config", "docs", "packaging", "LICENSE", "README.md", "CHANGELOG.md", "SECURITY.md")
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
	return s, nil
}

// program is a binary, and the directory of the module that it was built in.
type program struct {
	data   []byte
	module string
}

// compile builds gregor, guided by the profile, and the shell of the image.
func (s *source) compile(arch, profile string) (gregor, shell program, err error) {
	dir, err := os.MkdirTemp("", "gregor-release-")
	if err != nil {
		return gregor, shell, err
	}
	defer os.RemoveAll(dir)
	// The builder's own settings must not change the result.
	env := []string{"GOOS=linux", "GOARCH=" + arch, "GOAMD64=v1", "GOARM64=v8.0", "CGO_ENABLED=0", "GOFLAGS=-mod=readonly", "GOWORK=off",
		"GOEXPERIMENT=", "GOFIPS140=off", "GO_LDFLAGS="}
	out := filepath.Join(dir, "program")
	build := func(module string, command ...string) (program, error) {
		if _, err := output(env, command...); err != nil {
			return program{}, err
		}
		data, err := os.ReadFile(out)
		return program{data, module}, err
	}
	if gregor, err = build(".", "cmd/gregor/build.sh", "-o", out, "-pgo", profile); err != nil {
		return gregor, shell, err
	}
	shell, err = build("packaging", goCommand(), "-C", "packaging", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", out, "./shell")
	return gregor, shell, err
}

// programs is bin/: gregor, and a link to it for each of Kafka's scripts.
func (s *source) programs(gregor program) tree {
	t := tree{{path: "bin/gregor", mode: 0o755, data: gregor.data}}
	for _, script := range s.files.only("bin") {
		if strings.HasSuffix(script.path, ".sh") || isConfluents(script.path) {
			t = append(t, link(script.path, "gregor"))
		}
	}
	return t
}

// isConfluents is true of the tools that have the names of Confluent's, such as bin/kafka-avro-console-consumer.
func isConfluents(path string) bool {
	return strings.HasPrefix(path, "bin/kafka-") && !strings.HasSuffix(path, ".sh")
}

func goCommand() string { return cmp.Or(os.Getenv("GO"), "go") }

// output runs a command with more variables, and returns what it prints.
func output(env []string, command ...string) (string, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(command, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}
