package monitoring

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/health"
	"gregor/test/kit"
)

// serverSource is the directory with the packages of the servers.
const serverSource = "../../../internal"

// warning identifies a WARN or ERROR log message in the server's source code.
type warning struct {
	// pkg is the package's path relative to internal/.
	pkg string
	// message is the log message, with "*" in place of each part that is not a string literal.
	message string
}

// TestEachWarningHasAVerdict requires every WARN and ERROR message to be classified. A log line is
// easily missed, so a lasting condition must also show up as a health problem or a metric.
//
// Each row of testdata/warnings-*.tsv has three tab-separated columns: PACKAGE, MESSAGE and
// VERDICT. The verdict is one of:
//   - "event: REASON", if the condition does not last
//   - "fatal: REASON", if the node stops
//   - a comma-separated list of the health problem kinds and metrics that report the condition
func TestEachWarningHasAVerdict(t *testing.T) {
	t.Parallel()
	warnings, literals := readServerSource(t)
	rows := readVerdicts(t)
	for _, w := range slices.SortedFunc(maps.Keys(warnings), compareWarnings) {
		if _, found := rows[w]; !found {
			t.Errorf("%s: add a row with a verdict to testdata/warnings-*.tsv:\n%s\t%s\t", warnings[w], w.pkg, w.message)
		}
	}
	for _, w := range slices.SortedFunc(maps.Keys(rows), compareWarnings) {
		// A helper that logs its argument appears in the table as "*". The strings that callers
		// pass to it may have their own rows, so accept any string literal of the package.
		if _, found := warnings[w]; !found && !literals[w] {
			t.Errorf("package %s no longer has the message %q: remove its row", w.pkg, w.message)
		}
		if err := checkVerdict(rows[w], literals); err != nil {
			t.Errorf("the row of %q in package %s: %v", w.message, w.pkg, err)
		}
	}
}

func compareWarnings(a, b warning) int {
	return strings.Compare(a.pkg+"\t"+a.message, b.pkg+"\t"+b.message)
}

var reasoned = regexp.MustCompile(`^(event|fatal): \S`)

func checkVerdict(verdict string, literals map[warning]bool) error {
	if reasoned.MatchString(verdict) {
		return nil
	}
	for name := range strings.SplitSeq(verdict, ",") {
		name = strings.TrimSpace(name)
		isKind := slices.ContainsFunc(health.Kinds(), func(d health.Description) bool { return string(d.Kind) == name })
		if !isKind && !isMetric(name, literals) {
			return fmt.Errorf("%q is no kind of problem and no metric", name)
		}
	}
	return nil
}

// isMetric reports whether name occurs as a string literal in a package that exports metrics. The
// name may also be split into two literals after an underscore.
func isMetric(name string, literals map[warning]bool) bool {
	for _, pkg := range []string{"base/metrics", "node/monitoring/collect", "node/monitoring", "zookeeper", "cli/server"} {
		if strings.Contains(name, "_") && literals[warning{pkg, name}] {
			return true
		}
		for i, c := range name {
			if c == '_' && literals[warning{pkg, name[:i+1]}] && literals[warning{pkg, name[i+1:]}] {
				return true
			}
		}
	}
	return false
}

func readVerdicts(t *testing.T) map[warning]string {
	paths, err := filepath.Glob("testdata/warnings-*.tsv")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[warning]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(line, "#") || strings.TrimSpace(line) == "" {
				continue
			}
			fields := strings.Split(strings.TrimRight(line, "\r\n"), "\t")
			if len(fields) != 3 {
				t.Fatalf("%s: the row %q has %d fields, want 3", path, line, len(fields))
			}
			w := warning{fields[0], fields[1]}
			if _, twice := rows[w]; twice {
				t.Errorf("%s: %q of package %s has a second row", path, w.message, w.pkg)
			}
			rows[w] = fields[2]
		}
	}
	return rows
}

// readServerSource parses the server packages. It returns their WARN and ERROR messages with the
// source positions, and all string literals of each package.
func readServerSource(t *testing.T) (warnings map[warning]string, literals map[warning]bool) {
	warnings = map[warning]string{}
	literals = map[warning]bool{}
	files := token.NewFileSet()
	err := filepath.WalkDir(serverSource, func(path string, _ fs.DirEntry, err error) error {
		pkg := strings.TrimPrefix(filepath.ToSlash(filepath.Dir(path)), serverSource+"/")
		if err != nil || !logsForAServer(pkg) || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n.(type) {
			case *ast.BasicLit, *ast.BinaryExpr:
				literals[warning{pkg, kit.LiteralText(n, "*")}] = true
			}
			if message := messageOf(n, file); message != nil {
				warnings[warning{pkg, kit.LiteralText(message, "*")}] = files.Position(n.Pos()).String()
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return warnings, literals
}

// logsForAServer reports whether a package writes to a server's log. That excludes the command-line
// tools, and dump and write in admin/records, which only tools use. It excludes auth/keystore too,
// which returns its warnings for the caller to log.
func logsForAServer(pkg string) bool {
	isTool := strings.HasPrefix(pkg+"/", "cli/") && pkg != "cli/server" ||
		strings.HasPrefix(pkg+"/", "admin/records/dump/") || pkg == "admin/records/write"
	return !isTool && pkg != "auth/keystore"
}

// messageOf returns the message expression if the AST node is a log call whose level is, or may be,
// WARN or higher. Otherwise it returns nil.
func messageOf(n ast.Node, file *ast.File) ast.Expr {
	// The controller's state machine does not log, but returns values of the form warning{message,
	// ...}.
	if literal, ok := n.(*ast.CompositeLit); ok {
		if name, ok := literal.Type.(*ast.Ident); ok && name.Name == "warning" && len(literal.Elts) > 0 {
			return literal.Elts[0]
		}
	}
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return nil
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || isOtherPackage(method.X, file) {
		return nil
	}
	switch name := method.Sel.Name; {
	case (name == "Warn" || name == "warn" || name == "Error") && len(call.Args) > 0:
		return call.Args[0]
	case (name == "WarnContext" || name == "ErrorContext") && len(call.Args) > 1:
		return call.Args[1]
	case (name == "Log" || name == "LogAttrs") && len(call.Args) > 2 && !isBelowWarn(call.Args[1]):
		return call.Args[2]
	}
	return nil
}

// isOtherPackage reports whether an expression names an imported package, as in http.Error.
func isOtherPackage(x ast.Expr, file *ast.File) bool {
	name, ok := x.(*ast.Ident)
	// In a call such as log.Warn, "log" is always a logger variable and not the package.
	if !ok || name.Name == "slog" || name.Name == "log" {
		return false
	}
	return slices.ContainsFunc(file.Imports, func(i *ast.ImportSpec) bool {
		return filepath.Base(strings.Trim(i.Path.Value, `"`)) == name.Name
	})
}

func isBelowWarn(level ast.Expr) bool {
	s, ok := level.(*ast.SelectorExpr)
	return ok && (s.Sel.Name == "LevelInfo" || s.Sel.Name == "LevelDebug")
}
