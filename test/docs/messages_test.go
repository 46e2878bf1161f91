package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// messageJoint matches the places where a quoted message is not one string of the program: variable
// text, the separator of two messages, and the joints between an error, its cause and its advice.
var messageJoint = regexp.MustCompile(`…|\*or\*|[;:] | action="`)

// TestMessages checks that each log message or error quoted in the documentation occurs in the
// source code. It reads the table columns titled "message" or "what the node says". In a cell, "…"
// stands for variable text, and "*or*" separates two messages.
func TestMessages(t *testing.T) {
	program := programText(t)
	messages := 0
	each(t, []string{".md"}, func(path, text string) {
		for _, message := range quotedMessages(text) {
			messages++
			for _, part := range messageJoint.Split(message, -1) {
				part = strings.Trim(part, ` "`)
				if !strings.Contains(program, part) && !isComposedMessage(program, part) {
					t.Errorf("%s explains a message with %q, which the program does not say: %s", path, part, message)
				}
			}
		}
	})
	if messages < 150 {
		t.Errorf("only %d messages found: the test does not read the tables", messages)
	}
}

// variableText matches the variable parts of a message in the lists of warnings: "*" and the verbs
// of package fmt.
var variableText = regexp.MustCompile(`\*|%(\[\d\])?[a-z]`)

// notWarnings holds the entries of the lists of warnings that no WARN or ERROR line has as its
// message. The first is logged at a lower level. The others are the classes by which the rate of
// other messages is limited.
var notWarnings = []string{"coordinator loaded", "closed connections", "failed logins"}

// TestEachWarningIsExplained checks that a table of messages quotes the whole text of each WARN and
// ERROR line of the servers. TestEachWarningHasAVerdict, in test/features/monitoring, keeps the
// lists of these lines complete.
func TestEachWarningIsExplained(t *testing.T) {
	var explained []string
	each(t, []string{".md"}, func(_, text string) {
		for _, cell := range quotedMessages(text) {
			for message := range strings.SplitSeq(cell, " *or* ") {
				message, _, _ = strings.Cut(message, ` action="`)
				explained = append(explained, message)
			}
		}
	})
	warnings := listedWarnings(t)
	if len(warnings) < 300 {
		t.Errorf("only %d warnings found: the test does not read the lists", len(warnings))
	}
	for _, warning := range warnings {
		parts := variableText.Split(warning, -1)
		for i, part := range parts {
			parts[i] = regexp.QuoteMeta(part)
		}
		whole := regexp.MustCompile("^" + strings.Join(parts, ".+") + "$")
		if !slices.ContainsFunc(explained, whole.MatchString) && !slices.Contains(notWarnings, warning) {
			t.Errorf("add a row for this message to messages.md, zookeeper.md or tiered-storage.md in docs/reference: %s", warning)
		}
	}
}

// listedWarnings returns the messages in the lists of the servers' WARN and ERROR lines.
func listedWarnings(t *testing.T) (warnings []string) {
	paths, err := filepath.Glob(filepath.Join(root, "test/features/monitoring/testdata/warnings-*.tsv"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if fields := strings.Split(line, "\t"); len(fields) == 3 && !strings.HasPrefix(line, "#") {
				warnings = append(warnings, fields[1])
			}
		}
	}
	return warnings
}

// isComposedMessage reports whether a text consists of the whole text of an error value and the
// words that another string of the program puts after that error.
func isComposedMessage(program, text string) bool {
	for i, r := range text {
		if r == ' ' && strings.Contains(program, `errors.New("`+text[:i]+`")`) && strings.Contains(program, "%w"+text[i:]) {
			return true
		}
	}
	return false
}

// quotedMessages returns the cells of a page's table columns that quote messages.
func quotedMessages(markdown string) (messages []string) {
	column := -1
	for line := range strings.Lines(markdown) {
		cells := strings.Split(line, "|")
		heading := slices.IndexFunc(cells, func(cell string) bool { return cell == " message " || cell == " what the node says " })
		switch {
		case !strings.HasPrefix(line, "|"):
			column = -1
		case heading >= 0:
			column = heading
		case column >= 0 && !strings.HasPrefix(line, "|---"):
			messages = append(messages, strings.TrimSpace(cells[column]))
		}
	}
	return messages
}

// programText returns the source code without its tests. After each file come the values of the
// strings that the file writes with escaped quotes, or joins with "+".
func programText(t *testing.T) string {
	var program strings.Builder
	each(t, []string{".go"}, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") {
			return
		}
		program.WriteString(text)
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(node ast.Node) bool {
			literal, isLiteral := node.(*ast.BasicLit)
			_, isSum := node.(*ast.BinaryExpr)
			if isSum || isLiteral && strings.Contains(literal.Value, `\"`) {
				program.WriteString(kit.LiteralText(node, "\n"))
			}
			return true
		})
	})
	return program.String()
}
