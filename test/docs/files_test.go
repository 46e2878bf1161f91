package docs

import (
	"go/scanner"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/test/docs/page"
)

var (
	// ownFileName matches the names of the files that are specific to gregor. All but one start
	// with ".gregor" or "gregor-".
	ownFileName = regexp.MustCompile(`^((\.gregor|gregor-)[\w.-]+|remote-log-metadata-snapshot)$`)
	// fileRow captures the name in the first column of a table, without the wildcards around it.
	fileRow = regexp.MustCompile("(?m)^\\| `\\*?([^`*]+)\\*?` \\|")
)

// notFiles lists string literals that look like the names of gregor's files, but name a client or a
// temporary directory.
var notFiles = []string{
	".gregor-", "gregor-console", "gregor-decommission", "gregor-doctor", "gregor-forwarder", "gregor-mirror-", "gregor-node",
	"gregor-recover", "gregor-registry", "gregor-tutorial", "gregor-tutorial-", "gregor-up",
}

func TestFilesPageListsExactlyTheFilesInTheCode(t *testing.T) {
	inCode := fileNamesInCode(t)
	var onPage []string
	for _, m := range fileRow.FindAllStringSubmatch(page.Read(t, "docs/reference/files.md"), -1) {
		name := strings.TrimSuffix(m[1], vfs.TmpSuffix)
		onPage = append(onPage, name)
		if inCode[name] == "" {
			t.Errorf("docs/reference/files.md lists %s, but no string literal in internal/ has that name", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(inCode)) {
		if !slices.Contains(onPage, name) {
			t.Errorf("%s names %s: add it to docs/reference/files.md, or to notFiles if it is not a file", inCode[name], name)
		}
	}
}

// fileNamesInCode finds the string literals that name gregor's own data files. It maps each name,
// without any .tmp suffix, to a source file that contains it.
func fileNamesInCode(t *testing.T) map[string]string {
	names := map[string]string{}
	each(t, []string{".go"}, func(path, text string) {
		if !strings.HasPrefix(path, filepath.Join(root, "internal")) || strings.HasSuffix(path, "_test.go") {
			return
		}
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(path, -1, len(text)), []byte(text), nil, 0)
		for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
			name := strings.TrimSuffix(strings.Trim(literal, "\"`"), vfs.TmpSuffix)
			if kind == token.STRING && ownFileName.MatchString(name) && !slices.Contains(notFiles, name) {
				names[name] = path
			}
		}
	})
	return names
}
