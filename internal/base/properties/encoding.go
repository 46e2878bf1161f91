package properties

import (
	"errors"

	"gregor/internal/base/charset"
)

// Decode is like [charset.Decode], for a file in one of Java's formats. Text that is not valid
// UTF-8 is read as ISO 8859-1, which Java uses for all properties files.
func Decode(data []byte) (string, error) {
	text, err := charset.Decode(data)
	if errors.Is(err, charset.ErrNotUTF8) {
		return DecodeLatin1(charset.FollowMark(data)), nil
	}
	return text, err
}

// DecodeLatin1 converts ISO 8859-1 text to UTF-8.
func DecodeLatin1[T string | []byte](text T) string {
	runes := make([]rune, len(text))
	for i := range runes {
		runes[i] = rune(text[i])
	}
	return string(runes)
}
