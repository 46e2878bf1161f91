package image

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/docker"
)

// language says how to run the examples of docs/applications/testcontainers.md in one language.
type language struct {
	// manifest is the file in testdata that lists the libraries.
	manifest string
	// install gets the libraries into a copy of the manifest's directory, which is cached.
	install string
	// file is the name of the example. The script run starts it, and finds that copy in $0.
	file, run string
	// build runs before run, and may use the network.
	build string
}

func TestTestcontainersForPython(t *testing.T) {
	python := language{
		manifest: "python/requirements.txt",
		install:  "python3 -m venv . && bin/pip install --quiet --no-compile -r requirements.txt",
		file:     "example.py",
		run:      `"$0/bin/python" example.py`,
	}
	e := begin(t)
	code := fencedExamples(t, "python")[0]
	python.mustGreet(t, e, "default", code)
	if kit.Soak() {
		python.mustGreet(t, e, "latest", replace(t, code, ":8.0.0", ":latest"))
		python.mustGreet(t, e, "KRaft", replace(t, code, " as kafka", ".with_kraft() as kafka"))
	}
}

func TestTestcontainersForJava(t *testing.T) {
	kit.SoakOnly(t)
	java := language{
		manifest: "java/pom.xml",
		install:  "mvn -q -B dependency:copy-dependencies -DoutputDirectory=libs",
		file:     "Example.java",
		run:      `java -XX:TieredStopAtLevel=1 -Dapi.version=$(docker version -f '{{.Server.APIVersion}}') -cp "$0/libs/*" Example.java`,
	}
	e := begin(t)
	blocks := fencedExamples(t, "java")
	with := func(container string) string {
		return replace(t, blocks[0], `new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"))`, container)
	}
	confluent, older, _ := strings.Cut(blocks[1], "\n")
	java.mustGreet(t, e, "Apache", blocks[0])
	java.mustGreet(t, e, "Confluent", with(confluent))
	java.mustGreet(t, e, "older", with(older))
	java.mustGreet(t, e, "older with KRaft", with(older+".withKraft()"))
}

func TestTestcontainersForGo(t *testing.T) {
	kit.SoakOnly(t)
	golang := language{
		manifest: "go/go.mod",
		file:     "main.go",
		build:    `cp "$0"/go.* . && go build -o example .`,
		run:      "./example",
	}
	golang.mustGreet(t, begin(t), "default", fencedExamples(t, "go")[0])
}

func TestTestcontainersForNode(t *testing.T) {
	kit.SoakOnly(t)
	node := language{
		manifest: "node/package.json",
		install:  "npm install --ignore-scripts --no-audit --no-fund",
		file:     "example.mjs",
		build:    `ln -s "$0/node_modules" .`,
		run:      "node example.mjs",
	}
	e := begin(t)
	code := fencedExamples(t, "js")[0]
	node.mustGreet(t, e, "default", code)
	node.mustGreet(t, e, "ZooKeeper", replace(t, code, ":8.0.0", ":1.0.0"))
}

// mustGreet runs an example as a subtest. The example must print the record that it has written.
func (l language) mustGreet(t *testing.T, e *docker.Engine, name, code string) {
	t.Run(name, func(t *testing.T) {
		e.Docker(t, "tag", "gregor", regexp.MustCompile(`gregor:[\w.]+`).FindString(code))
		libraries := l.libraries(t)
		dir := t.TempDir()
		kit.Must(t, os.WriteFile(filepath.Join(dir, l.file), []byte(code), 0o644))
		runOnHost(t, dir, l.build, libraries)
		// Testcontainers' reaper and its checks need images that the engine cannot pull.
		out := e.MustCommand(t, "env", "--chdir", dir, "HOME="+dir, "TESTCONTAINERS_RYUK_DISABLED=true",
			"TESTCONTAINERS_CHECKS_DISABLE=true", "TESTCONTAINERS_HOST_OVERRIDE=localhost", "TESTCONTAINERS_CONNECTION_MODE=docker_host",
			"sh", "-ec", "exec "+l.run, libraries)
		if !slices.Contains(strings.Split(out, "\n"), "hello") {
			t.Errorf("the example has not printed its record:\n%s", out)
		}
	})
}

// libraries installs the libraries unless the cache has them, and returns their directory.
func (l language) libraries(t *testing.T) string {
	manifest := filepath.Join(kit.Root(), "test", "release", "image", "testdata", l.manifest)
	sum := sha256.Sum256([]byte(read(t, manifest) + l.install))
	dir := fmt.Sprintf("%s/gregor/testcontainers-%s-%x", kit.MustGet(os.UserCacheDir()), filepath.Dir(l.manifest), sum[:6])
	runOnHost(t, "", `exec 9>"$0.lock"; flock 9
		[ ! -f "$0/installed" ] || exit 0
		rm -rf "$0"; cp -r "$1" "$0"; cd "$0"
		sh -ec "$2"
		touch installed`, dir, filepath.Dir(manifest), l.install)
	return dir
}

func runOnHost(t *testing.T, dir, script string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script}, args...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// fencedExamples returns the blocks of docs/applications/testcontainers.md that are in this
// language.
func fencedExamples(t *testing.T, tag string) (blocks []string) {
	page := read(t, filepath.Join(kit.Root(), "docs", "applications", "testcontainers.md"))
	for _, match := range regexp.MustCompile("(?s)```"+tag+"\n(.*?)```").FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

func replace(t *testing.T, code, from, to string) string {
	t.Helper()
	if !strings.Contains(code, from) {
		t.Fatalf("the example does not contain %q:\n%s", from, code)
	}
	return strings.Replace(code, from, to, 1)
}
