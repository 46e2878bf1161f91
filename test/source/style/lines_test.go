package style

import (
	"go/ast"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"gregor/test/kit"
)

const (
	maxCodeColumns    = 140
	maxCommentColumns = 100
	tabColumns        = 4

	stringLiteral = `("(\\.|[^"\\])*"|` + "`[^`]*`)"
)

var (
	// oneString matches a line that holds a single string literal, optionally preceded by a key or
	// a name. Such a line may exceed the length limit, because splitting a message would hide it
	// from grep.
	oneString = regexp.MustCompile(`^\s*(return |\{|([\w. ]+|` + stringLiteral + `)(:| [:+]?=) +)?` + stringLiteral + `[ +,.){}]*$`)
	// prose matches a comment that can be wrapped, unlike a table, a directive or a long URL.
	prose = regexp.MustCompile(`^\s*// +\S+ `)
)

func TestLinesAreShort(t *testing.T) {
	for _, path := range goFiles(t, ".") {
		for _, line := range longLines(t, path, string(kit.MustGet(os.ReadFile(path)))) {
			t.Errorf("%s:%d: wrap comments at column %d, and code at column %d", path, line, maxCommentColumns, maxCodeColumns)
		}
	}
}

func TestOnlyAStringMayMakeALineLong(t *testing.T) {
	words := strings.Repeat("word ", 30)
	source := strings.Join([]string{
		"package p",
		"// " + words[:100],
		`const alone = "` + words + `"`,
		`var call = f("` + words + `", 1)`,
		"const page = `\n" + words + "\n`",
	}, "\n")
	if got, want := longLines(t, "p.go", source), []int{2, 4}; !slices.Equal(got, want) {
		t.Errorf("got the long lines %v, want %v", got, want)
	}
}

// longLines returns the numbers of the lines that must be wrapped.
func longLines(t *testing.T, path, source string) (numbers []int) {
	if strings.HasPrefix(source, "// Code generated") {
		return nil
	}
	files, file := parse(t, path, source)
	lines := strings.Split(source, "\n")
	for node := range ast.Preorder(file) {
		if literal, ok := node.(*ast.BasicLit); ok && strings.Contains(literal.Value, "\n") {
			clear(lines[files.Position(literal.Pos()).Line-1 : files.Position(literal.End()).Line])
		}
	}
	for i, line := range lines {
		columns := utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t")
		if columns > maxCommentColumns && prose.MatchString(line) || columns > maxCodeColumns && !oneString.MatchString(line) {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}
