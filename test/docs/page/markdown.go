package page

import (
	"regexp"
	"strings"
)

// code is a block of code, or a span of code in a sentence or a table.
type code struct {
	line     int // the number of the first line, counted from 1
	lines    []string
	inline   bool
	language string // the language tag of a fenced block
}

var span = regexp.MustCompile("`[^`]+`")

// codeIn returns the code of a page in the order in which it is read. An empty line ends an
// indented block.
func codeIn(markdown string) (found []code) {
	lines := strings.Split(markdown, "\n")
	for first := 0; first < len(lines); {
		end := first + 1
		switch line := lines[first]; {
		case isBlank(line):
		case isFence(line):
			end = nextLine(lines, end, isFence)
			found = append(found, code{line: first + 2, lines: unindent(lines[first+1:end], line), language: strings.Trim(line, " `")})
			end++
		case isIndented(line):
			end = nextLine(lines, end, func(l string) bool { return !isIndented(l) })
			found = append(found, code{line: first + 1, lines: unindent(lines[first:end], line)})
		default:
			end = nextLine(lines, end, func(l string) bool { return isBlank(l) || isFence(l) })
			found = append(found, spansIn(strings.Join(lines[first:end], "\n"), first+1)...)
		}
		first = end
	}
	return found
}

func isBlank(line string) bool    { return strings.TrimSpace(line) == "" }
func isFence(line string) bool    { return strings.HasPrefix(strings.TrimSpace(line), "```") }
func isIndented(line string) bool { return strings.HasPrefix(line, "    ") }

// nextLine returns the index of the first matching line at or after from, or the number of lines.
func nextLine(lines []string, from int, matches func(string) bool) int {
	for from < len(lines) && !matches(lines[from]) {
		from++
	}
	return from
}

// unindent removes the indentation of a block's first line from all its lines.
func unindent(lines []string, first string) (plain []string) {
	indentation := strings.TrimSuffix(first, strings.TrimLeft(first, " "))
	for _, line := range lines {
		plain = append(plain, strings.TrimPrefix(line, indentation))
	}
	return plain
}

func spansIn(paragraph string, firstLine int) (found []code) {
	for _, at := range span.FindAllStringIndex(paragraph, -1) {
		text := strings.Join(strings.Fields(paragraph[at[0]+1:at[1]-1]), " ")
		text = strings.ReplaceAll(text, `\|`, "|") // Markdown tables escape the pipe character
		line := firstLine + strings.Count(paragraph[:at[0]], "\n")
		found = append(found, code{line: line, lines: []string{text}, inline: true})
	}
	return found
}
