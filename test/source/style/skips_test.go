package style

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	skipCall = regexp.MustCompile(`(^|\.)(t|T|tb|b|f)\.Skip(f|Now)?$`)
	// failedProbe matches a condition about the result of a call, or about the user's privileges.
	failedProbe = regexp.MustCompile(`\b(err|ok|LookPath|Stat|Gete?uid)\b`)
)

// A test that skips itself when something fails passes on a machine where it has never run.
func TestNoTestSkipsItselfAfterAFailure(t *testing.T) {
	for _, path := range goFiles(t, ".") {
		for _, at := range skipsAfterFailures(t, path, nil) {
			t.Errorf("%s: this skips a test that could not run; call kit.Needs or kit.Missing, which fail in a complete run", at)
		}
	}
}

func TestSkipsAfterFailuresAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`if runtime.GOOS != "linux" { t.Skip() }`:                0,
		`if errors.Is(err, load.ErrOtherSystem) { t.Skip() }`:    0,
		`if err != nil { reader.Skip(4) }`:                       0,
		`if _, err := exec.LookPath(p); err != nil { t.Skip() }`: 1,
		`if ready {} else if !ok { close(); c.t.Skipf("") }`:     1,
		`if os.Geteuid() != 0 { t.SkipNow() }`:                   1,
		`switch { case err != nil: t.Skip() }`:                   1,
	} {
		if got := len(skipsAfterFailures(t, "example.go", "package p; func _() {"+code+"}")); got != want {
			t.Errorf("%s: found %d skips, want %d", code, got, want)
		}
	}
}

// skipsAfterFailures finds the if statements and cases that skip a test because a call has failed.
// If source is nil, it reads the file at path.
func skipsAfterFailures(t *testing.T, path string, source any) (found []token.Position) {
	t.Helper()
	files, file := parse(t, path, source)
	for node := range ast.Preorder(file) {
		var conditions []ast.Expr
		var body []ast.Stmt
		switch n := node.(type) {
		case *ast.IfStmt:
			conditions, body = []ast.Expr{n.Cond}, n.Body.List
		case *ast.CaseClause:
			conditions, body = n.List, n.Body
		}
		if slices.ContainsFunc(body, isSkip) && slices.ContainsFunc(conditions, isFailedProbe) {
			found = append(found, files.Position(node.Pos()))
		}
	}
	return found
}

func isSkip(statement ast.Stmt) bool {
	expression, ok := statement.(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := expression.X.(*ast.CallExpr)
	return ok && skipCall.MatchString(types.ExprString(call.Fun))
}

// isFailedProbe allows ErrOtherSystem, which says that the code is for another operating system.
func isFailedProbe(condition ast.Expr) bool {
	text := types.ExprString(condition)
	return failedProbe.MatchString(text) && !strings.Contains(text, "ErrOtherSystem")
}
