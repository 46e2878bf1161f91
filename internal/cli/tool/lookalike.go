package tool

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text that went through a word processor, a chat or a web page has other characters where a command line needs dashes,
// quotes and spaces. They look the same, so the messages say which one it is.

type typed struct{ name, want string }

var lookalikes = map[rune]typed{
	'\u2010': {"a typographic hyphen", "-"}, '\u2011': {"a non-breaking hyphen", "-"}, '\u2012': {"a figure dash", "-"},
	'\u2013': {"an en dash", "--"}, '\u2014': {"an em dash", "--"}, '\u2015': {"a horizontal bar", "--"}, '\u2212': {"a minus sign", "-"},
	'\ufe63': {"a small hyphen", "-"}, '\uff0d': {"a full-width hyphen", "-"},
	'\u2018': {"a curly quote", "'"}, '\u2019': {"a curly quote", "'"}, '\u201a': {"a low quote", "'"},
	'\u201c': {"a curly quote", `"`}, '\u201d': {"a curly quote", `"`}, '\u201e': {"a low quote", `"`},
	'\u00a0': {"a no-break space", " "}, '\u202f': {"a narrow no-break space", " "},
	'\u200b': {"a zero-width space", ""}, '\ufeff': {"a byte-order mark", ""},
}

// typedQuotes are quotes that a shell does not remove, and invisible marks.
const typedQuotes = "\u2018\u2019\u201a\u201c\u201d\u201e\u200b\ufeff"

// Lookalike explains the first character of the text that only looks like what a command line needs, as " (...)", or "".
func Lookalike(text string) string {
	for _, r := range text {
		if text := ExplainRune(r); text != "" {
			return " (" + text + ")"
		}
	}
	return ""
}

// ExplainRune says what a character is that only looks like what a command line needs, and what to do; "" for others.
func ExplainRune(r rune) string {
	l, ok := lookalikes[r]
	if !ok {
		return ""
	}
	if l.want == "" {
		return fmt.Sprintf("it contains U+%04X, %s: remove it", r, l.name)
	}
	if unicode.IsSpace(r) {
		return fmt.Sprintf("it contains U+%04X, %s: type a normal space", r, l.name)
	}
	return fmt.Sprintf("%c is U+%04X, %s: type %s instead", r, r, l.name, l.want)
}

// checkDash refuses a word that begins with a typographic dash: it was meant as an option.
func checkDash(word string) error {
	r, _ := utf8.DecodeRuneInString(word)
	if known, ok := lookalikes[r]; ok && strings.HasPrefix(known.want, "-") {
		return fmt.Errorf("%s is not an option%s", HideSecret(word), Lookalike(word))
	}
	return nil
}
