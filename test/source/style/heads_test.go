package style

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// In `if init; cond` and `switch init; tag`, the init statement may only set a variable that is
// then tested. Readers tend to overlook any other work that is done there.
func TestHeadsOnlySetWhatTheyTest(t *testing.T) {
	for _, path := range goFiles(t, ".") {
		for _, at := range hiddenStatements(t, path, nil) {
			t.Errorf(
				"%s: put this statement on a line of its own; a head only declares what it tests, or assigns an err or ok that it tests",
				at)
		}
	}
}

func TestHiddenStatementsAreFound(t *testing.T) {
	for code, want := range map[string]int{
		"if n, err := f(); err != nil {}":        0,
		"if s.n, s.err = f(); s.err != nil {}":   0,
		"if v, ok = m[k]; !ok {}":                0,
		"switch n := f(); { case n > 0: }":       0,
		"switch v := f(); v.(type) {}":           0,
		"if f(); ready {}":                       1,
		"if n++; n > 3 {}":                       1,
		"if x = append(x, y); len(x) > 3 {}":     1,
		"if err = f(); ready {}":                 1,
		"if n := f(); s.n > 0 { use(n) }":        1,
		"if ready {} else if f(); done {}":       1,
		"switch n := f(); { case done: use(n) }": 1,
		"switch f(); v.(type) {}":                1,
	} {
		if got := len(hiddenStatements(t, "example.go", "package p; func _() {"+code+"}")); got != want {
			t.Errorf("%s: found %d hidden statements, want %d", code, got, want)
		}
	}
}

// hiddenStatements finds the if and switch statements whose init statement does more than set a
// variable that the condition tests. If source is nil, it reads the file at path.
func hiddenStatements(t *testing.T, path string, source any) (found []token.Position) {
	t.Helper()
	files, file := parse(t, path, source)
	for node := range ast.Preorder(file) {
		if statement, conditions := head(node); statement != nil && !setsWhatIsTested(statement, conditions) {
			found = append(found, files.Position(statement.Pos()))
		}
	}
	return found
}

// head returns the init statement of an if or switch statement, and its condition, or its tag and
// case expressions.
func head(node ast.Node) (statement ast.Stmt, conditions []ast.Node) {
	switch n := node.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Node{n.Cond}
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, value)
			}
		}
		return n.Init, conditions
	}
	return nil, nil
}

func setsWhatIsTested(statement ast.Stmt, conditions []ast.Node) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	if !ok {
		return false
	}
	return slices.ContainsFunc(assignment.Lhs, func(variable ast.Expr) bool {
		name := types.ExprString(variable)
		isTested := slices.ContainsFunc(conditions, func(condition ast.Node) bool { return uses(condition, name) })
		return isTested && (assignment.Tok == token.DEFINE || isErrOrOK(name))
	})
}

func isErrOrOK(name string) bool {
	return name == "ok" || strings.HasSuffix(strings.ToLower(name), "err")
}

// uses reports whether the variable occurs in node. A field with the same name does not count.
func uses(node ast.Node, variable string) (found bool) {
	ast.Inspect(node, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.Ident:
			found = found || n.Name == variable
		case *ast.SelectorExpr:
			found = found || types.ExprString(n) == variable || uses(n.X, variable)
			return false
		}
		return !found
	})
	return found
}
