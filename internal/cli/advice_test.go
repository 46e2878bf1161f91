package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
)

// ofClone matches files that exist in a source checkout, but not next to a standalone binary.
var ofClone = regexp.MustCompile("(kafka|zookeeper)-[a-z-]+\\.sh($|[^:])|(^|[ \"`(=])(bin|config|docs)/|\\w\\.md\\b")

// In a standalone installation, help texts must not mention scripts or sample files, because there
// are none. The test binary counts as such an installation.
func TestHelpNamesOnlyInstalledFiles(t *testing.T) {
	t.Setenv("PATH", "")
	example := regexp.MustCompile(`(?m)^ +(kafka|zookeeper)-.*`)
	for _, c := range append(ServerCommands(nil), Commands()...) {
		lines := [][]string{{"--help"}}
		if c.Name == "storage" {
			lines = append(lines, []string{"format", "--help"}, []string{"info", "--help"}, []string{"format"}, nil)
		} else if c.Name != "zookeeper-shell" {
			// zookeeper-shell is left out, because it would treat the option as a server address.
			lines = append(lines, []string{"--no-such-option"})
		}
		for _, args := range lines {
			_, stdout, stderr := tooltest.Run(t, c, "", args...)
			_, examples, _ := strings.Cut(stdout, "\nExamples\n")
			if name := ofClone.FindString(stdout+stderr) + example.FindString(examples); name != "" || stdout+stderr == "" {
				t.Errorf("%s %v names %q:\n%s%s", c.Name, args, name, stdout, stderr)
			}
		}
	}
}

// Scripts and sample files from the source tree may not be installed. Any message that names one
// must go through tool.Advice, which adapts the name to the installation.
func TestMessagesNameOnlyInstalledFiles(t *testing.T) {
	files, texts := token.NewFileSet(), 0
	// tool.Advice cannot rewrite these paths, so no message may contain them.
	never := regexp.MustCompile(`\b(bin/(kafka|zookeeper|gregor)|docs/)`)
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "tutorial" { // it makes its own bin/ and config/
			return fs.SkipDir
		}
		if err == nil && d.Name() == "images" { // it lists the files of the container image
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		// These files belong to `gregor doctor`, which applies tool.Advice to all its messages in
		// one central place.
		allFitted := strings.HasPrefix(d.Name(), "judge_") || d.Name() == "advice.go"
		ast.PreorderStack(file, nil, func(n ast.Node, parents []ast.Node) bool {
			if text, ok := n.(*ast.BasicLit); ok && namesFileOfClone(text.Value) {
				texts++
				if never.MatchString(text.Value) || !allFitted && !slices.ContainsFunc(parents, fits) {
					t.Errorf("%s: %s names a file that may not be installed; use tool.Advice, and name no page",
						files.Position(n.Pos()), text.Value)
				}
			}
			return true
		})
		return nil
	})
	if err != nil || texts < 100 {
		t.Errorf("only %d texts found: %v", texts, err)
	}
}

// namesFileOfClone reports whether text names a file that exists only in a source checkout. A cheap
// substring test comes first, because the regular expression is slow.
func namesFileOfClone(text string) bool {
	mayMatch := strings.Contains(text, "/") || strings.Contains(text, ".sh") || strings.Contains(text, ".md")
	return mayMatch && ofClone.MatchString(text)
}

// fits reports whether the strings in n may name scripts and sample files. They may if tool.Advice
// adapts them to the installation, or if they are help texts, which another test checks.
func fits(n ast.Node) bool {
	var named ast.Expr
	switch n := n.(type) {
	case *ast.CallExpr:
		named = n.Fun
	case *ast.AssignStmt:
		named = n.Lhs[0]
	case *ast.ValueSpec:
		named = n.Names[0]
	}
	if s, ok := named.(*ast.SelectorExpr); ok {
		named = s.Sel
	}
	name, ok := named.(*ast.Ident)
	return ok && regexp.MustCompile(`(?i)^(Advice|ScriptPath|About|Examples|\w*Usage)$`).MatchString(name.Name)
}

// The files in bin/ must match the list that Scripts returns. Release packages take their script
// names from bin/, while `gregor links` takes them from that list.
func TestScriptsAreInBin(t *testing.T) {
	t.Chdir("../../bin")
	files, err := filepath.Glob("*-*")
	files = slices.DeleteFunc(files, func(name string) bool { return slices.Contains(Scripts(), name+".sh") })
	if want := slices.Sorted(slices.Values(Scripts())); err != nil || !slices.Equal(files, want) {
		t.Errorf("bin/ has %v (%v), want %v", files, err, want)
	}
}
