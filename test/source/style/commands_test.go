package style

import (
	"go/ast"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// gregor's messages suggest shell commands, which users copy and paste. Paths and names in these
// commands must be shell-quoted.
func TestValuesInPrintedCommandsAreQuoted(t *testing.T) {
	for _, path := range goFiles(t, "internal") {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		for _, found := range unquotedValues(t, path, nil) {
			t.Errorf("%s: pass this value through words.Command", found)
		}
	}
}

func TestUnquotedValuesAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`f("run gregor recover --config %s", words.Command(file))`: 0,
		`q := words.Command(file); f("gregor up --data " + q)`:     0,
		`f("gregor decommission --id %d", id)`:                     0,
		`f("gregor cannot read %s", file)`:                         0,
		`f("--export %s: that exists", file)`:                      0,
		`f("run gregor up --tiered. %s", more)`:                    0,
		`f("run gregor recover --config %s", file)`:                1,
		`f("%d: run gregor recover "+"--config=%[2]q", n, file)`:   1,
		`f("kafka-acls --add --allow-principal User:" + name)`:     1,
		`const c = "kafka-acls --add"; f("%s --group '%v'", c, g)`: 1,
		`f(tool.Advice("kafka-configs.sh --group %s"), group)`:     1,
		`f("%s %s", tool.ScriptPath("kafka-server-start.sh"), p)`:  1,
		`f("gregor trash restore %s --execute", topic)`:            1,
		`f("add --override listeners=%s", listener)`:               1,
		`f("run kinit %s", principal)`:                             1,
	} {
		if got := unquotedValues(t, "example.go", "package p; func _() {"+code+"}"); len(got) != want {
			t.Errorf("%s: found %q, want %d", code, got, want)
		}
	}
}

// When the check converts a string expression to text, these placeholders replace the values that
// are known only at run time.
const (
	unquoted = "‹value›"
	harmless = "VALUE"
)

const (
	program = `\b(gregor|(kafka|zookeeper)-[a-z-]+(\.sh)?|openssl|keytool|curl|kubectl|aws)( [\w:-]+){0,3}`
	option  = ` --?[a-z][\w.-]*\w`
	options = `(` + option + `([ =]\S*[\w'"])?)*`
	value   = `\S*` + unquoted
)

var (
	valueInCommand = regexp.MustCompile(strings.Join([]string{
		program + options + option + `[ =]` + value,
		program + ` ` + value + option,
		`(^|\b([Aa]dd|[Gg]ive|[Uu]se|with|for|or))` + options + option + `[ =]` + value,
		`\b(-server-start(\.sh)?|zookeeper-shell(\.sh)?|gregor (check|links|trash \w+)|kinit|(chown|chmod)( -R)?( \S+)?|(rm|mv|cp|mkdir)( -\w+)?) ` +
			value,
	}, "|"))
	verb = regexp.MustCompile(`%[-+# 0-9.]*(?:\[(\d+)\])?([a-zA-Z%])`)
	// quotes matches functions whose results need no further shell quoting. A function with
	// "command" in its name returns a whole command, and its own body is checked separately.
	quotes = regexp.MustCompile(`(?i)command|^strconv\.(Itoa|FormatInt)$`)
)

// unquotedValues finds format strings and concatenations that insert an unquoted value into a shell
// command. If source is nil, it reads the file at path.
func unquotedValues(t *testing.T, path string, source any) (found []string) {
	t.Helper()
	files, file := parse(t, path, source)
	ast.Inspect(file, func(node ast.Node) bool {
		text := ""
		switch n := node.(type) {
		case *ast.CallExpr:
			text = formatted(n)
		case *ast.BinaryExpr:
			text = textOf(n)
		}
		if !strings.Contains(text, unquoted) || !strings.Contains(text, " ") {
			return true
		}
		command := valueInCommand.FindString(text)
		if command != "" {
			found = append(found, files.Position(node.Pos()).String()+": "+command)
		}
		return command == ""
	})
	return found
}

// formatted returns the text that a Printf-style call would produce, with placeholders for values
// that are known only at run time.
func formatted(call *ast.CallExpr) string {
	for at, arg := range call.Args {
		format := textOf(arg)
		if !strings.Contains(format, "%") {
			continue
		}
		index := 0
		return verb.ReplaceAllStringFunc(format, func(found string) string {
			parts := verb.FindStringSubmatch(found)
			if chosen, err := strconv.Atoi(parts[1]); err == nil {
				index = chosen
			} else if parts[2] != "%" {
				index++
			}
			if at+index >= len(call.Args) || !strings.Contains("svq", parts[2]) {
				return harmless
			}
			return textOf(call.Args[at+index])
		})
	}
	return unquoted
}

func textOf(expr ast.Expr) string {
	switch e := expr.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return textOf(e.X) + textOf(e.Y)
	case *ast.Ident:
		return textOf(initialValue(e))
	case *ast.CallExpr:
		switch name := strings.TrimPrefix(types.ExprString(e.Fun), "tool."); {
		case (name == "Advice" || name == "ScriptPath") && len(e.Args) == 1:
			return textOf(e.Args[0])
		case name == "ProgramPath":
			return "gregor"
		case name == "fmt.Sprintf":
			return formatted(e)
		case quotes.MatchString(name):
			return harmless
		}
	}
	return unquoted
}

// initialValue returns the expression that initializes an identifier. It returns nil if the same
// file has no such expression.
func initialValue(name *ast.Ident) ast.Expr {
	if name.Obj == nil {
		return nil
	}
	switch declaration := name.Obj.Decl.(type) {
	case *ast.ValueSpec:
		for i, value := range declaration.Values {
			if declaration.Names[i].Name == name.Name {
				return value
			}
		}
	case *ast.AssignStmt:
		for i, value := range declaration.Rhs {
			if types.ExprString(declaration.Lhs[i]) == name.Name {
				return value
			}
		}
	}
	return nil
}
