// Package generated helps the tests that write pages of the manual from the program's own tables.
//
// Only the part of a page between its two markers is generated. The rest is written by hand.
package generated

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

const (
	beginMarker = "<!-- From here on, the text is generated from the program. -->\n"
	endMarker   = "<!-- The generated text ends here. -->\n"
	pageWidth   = 140
)

// Part is the generated part of a page.
type Part struct {
	Path    string
	Text    string
	Command string // the command that writes the page
}

// Keep fails the test unless the page has the text between its markers. With update, it writes the
// text there instead.
func (p Part) Keep(t *testing.T, update bool) {
	t.Helper()
	page, err := os.ReadFile(p.Path)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(string(page), beginMarker)
	_, tail, hasMarkers := strings.Cut(rest, endMarker)
	want := head + beginMarker + "\n" + p.Text + endMarker + tail
	switch {
	case !hasMarkers:
		t.Errorf("%s lacks the lines %q and %q", p.Path, beginMarker, endMarker)
	case update:
		if err := os.WriteFile(p.Path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	case string(page) != want:
		t.Errorf("%s is not current; run %s", p.Path, p.Command)
	}
}

var (
	// literal matches an option, a URL, and a word that Markdown would change.
	literal = regexp.MustCompile(`^--\w|^[_#@+]|_$|://|[<>*\\\[\]$&~{}|]`)
	// inPunctuation splits a word from the punctuation around it.
	inPunctuation = regexp.MustCompile(`^(\(?)(.+?)([.,;:)]*)$`)
)

// words returns the words of a plain text as Markdown. It uses code spans instead of backslashes,
// so that a search in the file finds the same words as a search in the browser.
func words(text string) []string {
	all := strings.Fields(text)
	for i, word := range all {
		parts := inPunctuation.FindStringSubmatch(word)
		if literal.MatchString(parts[2]) {
			all[i] = parts[1] + "`" + parts[2] + "`" + parts[3]
		}
	}
	return all
}

// Cell returns a plain text as the cell of a table.
func Cell(text string) string {
	return strings.ReplaceAll(strings.Join(words(text), " "), "|", `\|`)
}

// Paragraph returns a plain text as a paragraph, with the empty line that ends it.
func Paragraph(text string) string { return Fill(words(text)) }

// Fill joins words of Markdown to a paragraph whose lines fit the page.
func Fill(words []string) string {
	var paragraph strings.Builder
	column := 0
	for i, word := range words {
		switch {
		case i == 0:
		case column+1+len(word) > pageWidth:
			paragraph.WriteByte('\n')
			column = 0
		default:
			paragraph.WriteByte(' ')
			column++
		}
		paragraph.WriteString(word)
		column += len(word)
	}
	return paragraph.String() + "\n\n"
}

// Anchor returns the URL fragment that GitHub gives to the first heading with this title.
func Anchor(title string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r > 127:
			return r
		}
		return -1
	}, strings.ToLower(strings.TrimSpace(title)))
}
