package properties

import (
	"fmt"
	"strings"
	"unicode/utf16"
)

// Without removes entries from a properties file, and returns the remaining text in UTF-8. The drop
// callback selects the entries by key. Comments and all other lines are kept. The result ends with
// an empty line, so the caller can append entries even if the last line ends with a backslash.
func Without(data []byte, drop func(key string) bool) (string, error) {
	return Edit(data, func(key, _ string) (string, bool) { return "", drop(key) })
}

// Edit is like [Without], but replaces each entry for which replace returns true with the returned
// lines.
func Edit(data []byte, replace func(key, value string) (lines string, ok bool)) (string, error) {
	text, err := Decode(data)
	if err != nil {
		return "", err
	}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text) + "\n\n"
	physical := strings.SplitAfter(text, "\n")
	lines := reader{text: text, line: 1}
	for {
		line, first, ok := lines.next()
		if !ok {
			return strings.TrimRight(strings.Join(physical, ""), "\n") + "\n\n", nil
		}
		escaped, value := split(line)
		key, err := unescape(escaped)
		if err != nil {
			return "", fmt.Errorf("line %d: %w", first, err)
		}
		if replacement, ok := replace(key, Unescape(value)); ok {
			clear(physical[first-1 : lines.line-1])
			physical[first-1] = replacement
		}
	}
}

// Line formats a key and value as a line of a properties file, escaped to ASCII.
func Line(key, value string) string {
	value = escapeText(value, `\`)
	if strings.HasPrefix(value, " ") {
		value = `\` + value
	}
	return escapeText(key, `\ =:#!`) + "=" + value + "\n"
}

func escapeText(text, special string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		switch r := rune(unit); {
		case r == '\n':
			b.WriteString(`\n`)
		case r < ' ' || r > '~':
			fmt.Fprintf(&b, `\u%04x`, unit)
		case strings.ContainsRune(special, r):
			b.WriteString(`\` + string(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
