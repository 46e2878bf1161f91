package words

import (
	"strings"
	"unicode"
)

// Printable makes a peer's text fit for a message or a label. It cuts the text after maxBytes, and
// replaces invalid UTF-8 and the characters that a terminal would not show.
func Printable(text string, maxBytes int) string {
	if len(text) > maxBytes {
		text = text[:maxBytes] + "..."
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}
