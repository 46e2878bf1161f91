package interop

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// installingPython keeps parallel tests from installing into one directory.
var installingPython sync.Mutex

// confluentPython returns the path of an interpreter that has Confluent's client and serializers.
func confluentPython(t *testing.T) string {
	t.Helper()
	forSerializers := kit.MustGet(os.ReadFile("registry/requirements.txt"))
	return pythonWith(t, "confluent-kafka==2.16.2\n"+string(forSerializers))
}

// pythonWith installs packages into a virtual environment, and returns the path of its interpreter.
// requirements is the text of a requirements.txt. The environment is kept for later runs with the
// same requirements and the same version of Python.
func pythonWith(t *testing.T, requirements string) string {
	t.Helper()
	installingPython.Lock()
	defer installingPython.Unlock()
	run := func(line ...string) string {
		out, err := exec.CommandContext(t.Context(), line[0], line[1:]...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v (Python 3 with venv is needed)\n%s", strings.Join(line, " "), err, out)
		}
		return string(out)
	}
	sum := sha256.Sum256([]byte(run("python3", "--version") + requirements))
	dir := filepath.Join(kit.MustGet(reference.Home()), fmt.Sprintf("python-%x", sum[:6]))
	python, complete := filepath.Join(dir, "bin", "python"), filepath.Join(dir, "complete")
	if _, err := os.Stat(complete); err == nil {
		return python
	}
	run("python3", "-m", "venv", "--clear", dir)
	file := filepath.Join(dir, "requirements.txt")
	kit.Must(t, os.WriteFile(file, []byte(requirements), 0o644))
	run(python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--requirement", file)
	kit.Must(t, os.WriteFile(complete, nil, 0o644))
	return python
}
