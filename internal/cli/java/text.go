package java

import (
	"strings"
	"unicode/utf8"
)

// Text decodes UTF-8 as Java's String constructor does. It replaces a truncated sequence or an
// encoded surrogate with a single U+FFFD, whereas Go would yield one U+FFFD per byte.
func Text(b []byte) string {
	if utf8.Valid(b) {
		return string(b)
	}
	var out strings.Builder
	for len(b) > 0 {
		r, n := utf8.DecodeRune(b)
		if r == utf8.RuneError && n == 1 {
			n = malformed(b)
		}
		out.WriteRune(r)
		b = b[n:]
	}
	return out.String()
}

// malformed returns the length of the invalid sequence at the start of b, which Java replaces with
// one U+FFFD.
func malformed(b []byte) int {
	lead := b[0]
	if len(b) == 1 || lead < 0xe0 || lead > 0xf4 || !continues(b[1]) ||
		lead == 0xe0 && b[1] < 0xa0 || lead == 0xf0 && b[1] < 0x90 || lead == 0xf4 && b[1] >= 0x90 {
		return 1
	}
	if lead < 0xf0 && len(b) > 2 && continues(b[2]) { // A complete but invalid 3-byte sequence is a surrogate.
		return 3
	}
	if lead < 0xf0 || len(b) == 2 || !continues(b[2]) {
		return 2
	}
	return 3
}

func continues(b byte) bool { return b&0xc0 == 0x80 }
