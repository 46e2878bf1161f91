// Package imports checks that the imports of this project point one way.
package imports

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestImportsFollowTheRules(t *testing.T) {
	for _, p := range list(t) {
		from := local(p.ImportPath)
		for _, imported := range p.Imports {
			if reason := objection(from, imported); reason != "" {
				t.Errorf("%s must not import %s: %s", p.ImportPath, imported, reason)
			}
		}
		// The imports of _test.go files are checked only under test/, where nearly all code is in
		// such files. Elsewhere, tests may import anything.
		for _, imported := range slices.Concat(p.TestImports, p.XTestImports) {
			if reason := againstOrder(from, imported); reason != "" && below(from, "test") {
				t.Errorf("%s must not import %s: %s", p.ImportPath, imported, reason)
			}
		}
	}
}

func TestEachKindOfRuleRefusesAnImport(t *testing.T) {
	for _, c := range []struct {
		from, imported string
		allowed        bool
	}{
		{"internal/storage/log", "gregor/internal/protocol/record", true},
		{"internal/protocol/record", "gregor/internal/storage/log", false},
		{"internal/storage/log", "gregor/internal/storage/log/cleaner", true},
		{"internal/storage/log", "gregor/internal/storage/replica", false},
		{"internal/coordinator/share", "gregor/internal/storage/replica", true},
		{"internal/coordinator/sharestate", "gregor/internal/storage/replica", false},
		{"internal/registry/avro", "gregor/internal/registry/protobuf", false},
		{"internal/cli/up", "gregor/internal/node", true},
		{"internal/cli/topics", "gregor/internal/node", false},
		{"internal/network/quota", "time", true},
		{"internal/zookeeper/tree", "time", false},
		{"internal/cli", "gregor/test/kit", false},
		{"internal/cli", "gregor", false},
		{"", "gregor/internal/cli/tool", false},
		{"other", "gregor/internal/cli", false},
		{"cmd/gregor", "gregor/internal/cli", true},
		{"cmd/gregor", "gregor/internal/broker", false},
		{"internal/cli/topics", "gregor/internal/storage/replica", false},
		{"internal/coordinator/group", "gregor/internal/network/server", false},
		{"test/kit", "gregor/test/sim", false},
	} {
		if reason := objection(c.from, c.imported); (reason == "") != c.allowed {
			t.Errorf("%q imports %s: got the objection %q, want allowed=%v", c.from, c.imported, reason, c.allowed)
		}
	}
}

// objection returns why a package of this module must not have an import, or "" if it may.
func objection(from, imported string) string {
	for _, b := range bans {
		if b.forbids(strings.TrimPrefix(from, "internal/"), strings.TrimPrefix(imported, "gregor/internal/")) {
			return b.reason
		}
	}
	for _, k := range keep {
		if imported == k.path && !below(from, k.users...) {
			return k.reason
		}
	}
	for _, p := range pure {
		if below(from, p.pkg) && slices.Contains(world, imported) && !slices.Contains(p.except, imported) {
			return p.reason
		}
	}
	return againstOrder(from, imported)
}

func (b ban) forbids(from, to string) bool {
	leavesTree := slices.ContainsFunc(b.from, func(tree string) bool { return below(from, tree) && !below(to, tree) })
	return leavesTree && !below(from, b.except...) && below(to, b.never...)
}

// againstOrder returns why an import breaks the layering of the module's folders, or "" if it does
// not.
func againstOrder(from, imported string) string {
	if !below(imported, "gregor") {
		return ""
	}
	fromTop, fromFolder := folderOf(from)
	toTop, toFolder := folderOf(local(imported))
	switch {
	case fromTop == toTop:
		if slices.Index(order[toTop], toFolder) > slices.Index(order[toTop], fromFolder) {
			return fmt.Sprintf("%s comes after %s; move what both need into an earlier folder", toFolder, fromFolder)
		}
	case below(from, "test", "bench"):
	case toTop != "internal":
		return "the product consists only of the packages in internal/"
	case fromTop != "cmd" && toFolder == "cli":
		return "a program that embeds brokers does not link the tools"
	}
	return ""
}

// folderOf returns the first two elements of a path, such as "internal" and "storage".
func folderOf(pkg string) (top, folder string) {
	top, rest, _ := strings.Cut(pkg, "/")
	folder, _, _ = strings.Cut(rest, "/")
	return top, folder
}

// below reports whether pkg is one of the trees, or a subpackage of one.
func below(pkg string, trees ...string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") })
}

func local(path string) string { return strings.TrimPrefix(strings.TrimPrefix(path, "gregor"), "/") }

type listed struct {
	ImportPath                         string
	Imports, TestImports, XTestImports []string
}

// list returns every package of the module with its imports, once for each operating system.
func list(t *testing.T) []listed {
	t.Helper()
	var all []listed
	for _, goos := range []string{"linux", "darwin", "windows"} {
		cmd := exec.Command("go", "list", "-e", "-json=ImportPath,Imports,TestImports,XTestImports", "gregor/...")
		cmd.Env = append(cmd.Environ(), "GOOS="+goos)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("go list: %v", err)
		}
		for dec := json.NewDecoder(bytes.NewReader(out)); ; {
			var p listed
			if err := dec.Decode(&p); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatal(err)
			}
			all = append(all, p)
		}
	}
	if len(all) == 0 {
		t.Fatal("go list found no package")
	}
	return all
}
