package imports

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// This holds whatever the rules allow. Only direct imports need a check, because every chain from a server package to a tool has one.
func TestServerPackagesDoNotReachTheTools(t *testing.T) {
	mayUseTools := func(path string) bool {
		return ours(path) && slices.ContainsFunc([]string{"internal/cli", "cmd", "test", "bench"}, func(tree string) bool {
			return below(local(path), tree)
		})
	}
	for _, p := range list(t) {
		for _, imported := range p.Imports {
			if mayUseTools(imported) && !mayUseTools(p.ImportPath) {
				t.Errorf("%s imports %s; move what both need into a package outside internal/cli, cmd, test and bench", p.ImportPath, imported)
			}
		}
	}
}

func TestArchitecturePageMatchesThePackages(t *testing.T) {
	layers := documentedLayers(t)
	exists := map[string]bool{}
	for _, p := range list(t) {
		from := topLevel(p.ImportPath)
		if from == "" {
			continue
		}
		if layers[from] == 0 && !exists[from] {
			t.Errorf("add internal/%s to the table of packages in docs/architecture.md", from)
		}
		exists[from] = true
		for _, imported := range p.Imports {
			if layer, ok := layers[topLevel(imported)]; ok && layer < layers[from] {
				t.Errorf("%s imports %s, which docs/architecture.md puts in a higher layer", p.ImportPath, imported)
			}
		}
	}
	for name := range layers {
		if !exists[name] {
			t.Errorf("docs/architecture.md names internal/%s, which does not exist", name)
		}
	}
}

// documentedLayers returns the layer of each package in the table of docs/architecture.md. The numbers are positive, and grow downwards.
func documentedLayers(t *testing.T) map[string]int {
	t.Helper()
	page, err := os.ReadFile("../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Packages")
	section, _, _ = strings.Cut(section, "\n## ")
	quoted := regexp.MustCompile("`([^`]+)`")
	layers := map[string]int{}
	layer := 0
	for line := range strings.Lines(section) {
		cells := strings.Split(line, "|")
		if len(cells) < 3 {
			continue
		}
		if strings.TrimSpace(cells[1]) != "" {
			layer++
		}
		for _, match := range quoted.FindAllStringSubmatch(cells[2], -1) {
			layers[match[1]] = layer
		}
	}
	return layers
}

// topLevel returns the directory directly below internal that holds a package, or "" if the package is elsewhere.
func topLevel(path string) string {
	rest, ok := strings.CutPrefix(path, "gregor/internal/")
	if !ok {
		return ""
	}
	name, _, _ := strings.Cut(rest, "/")
	return name
}
