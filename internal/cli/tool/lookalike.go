package tool

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Commands copied from a word processor, a chat or a web page often contain typographic dashes,
// quotes and spaces. They look like the ASCII characters, so error messages name them explicitly.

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

// typedQuotes contains typographic quotes and invisible marks, which a shell passes on as part of
// an argument.
const typedQuotes = "\u2018\u2019\u201a\u201c\u201d\u201e\u200b\ufeff"

// Lookalike returns a hint, formatted as " (...)", about the first typographic dash, quote or space
// in text. It returns "" if there is none.
func Lookalike(text string) string {
	for _, r := range text {
		if text := ExplainRune(r); text != "" {
			return " (" + text + ")"
		}
	}
	return ""
}

// ExplainRune names a typographic dash, quote or space, and says what to type instead. It returns
// "" for other characters.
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
