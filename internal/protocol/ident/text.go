package ident

import (
	"math"
	"unicode/utf8"
)

// Text returns a name with U+FFFD in place of each byte that is not UTF-8, as in Apache Kafka.
//
// Java makes a single U+FFFD of a character that is cut off after two or three bytes, and Text
// makes one of each byte. That is also how the hash of a name counts such bytes. So a name and its
// text have the same coordinator, and no state that is stored under the bytes has to move (decision
// 52).
//
// A name whose text would be too long for a string of the protocol keeps its bytes.
func Text(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	if text := string([]rune(name)); len(text) <= math.MaxInt16 {
		return text
	}
	return name
}
