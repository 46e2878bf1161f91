// Package properties reads Java properties files like java.util.Properties: with its separators,
// comments, escapes and continued lines. Only the encoding differs. Java reads all files as ISO
// 8859-1. This package uses a byte-order mark, and reads valid UTF-8 as UTF-8.
package properties

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
)

// ErrSyntax is returned for a file that Java refuses too: \u is not followed by four hexadecimal
// digits.
var ErrSyntax = errors.New("not a properties file")

// Parse returns the keys and their values. If a key occurs twice, the last value wins. Blanks at
// the end of a value are part of it, as in Java, and a line such as "=x" has the key "".
//
// The error wraps [ErrSyntax] or is that of [Decode], and names the line.
func Parse(data []byte) (map[string]string, error) {
	pairs, err := ParseInOrder(data)
	if err != nil {
		return nil, err
	}
	props := make(map[string]string, len(pairs))
	for _, p := range pairs {
		props[p.Key] = p.Value
	}
	return props, nil
}

// Pair is a key with its value.
type Pair struct{ Key, Value string }

// ParseInOrder is like [Parse], but returns all entries in the order of the file, including
// repeated keys.
func ParseInOrder(data []byte) ([]Pair, error) {
	text, err := Decode(data)
	if err != nil {
		return nil, err
	}
	var pairs []Pair
	lines := reader{text: text, line: 1}
	for {
		line, number, ok := lines.next()
		if !ok {
			return pairs, nil
		}
		key, value := split(line)
		if key, err = unescape(key); err == nil {
			value, err = unescape(value)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		pairs = append(pairs, Pair{key, value})
	}
}

const blanks = " \t\f"

// reader returns the logical lines of a text: without comments and empty lines, and with continued
// lines joined.
type reader struct {
	text  string
	at    int
	line  int // line is the number of the current line, starting at 1.
	begin int // begin is the offset of the logical line that was returned last.
}

// next returns a logical line and the number of its first line.
func (r *reader) next() (line string, number int, ok bool) {
	var joined strings.Builder
	for r.at < len(r.text) {
		r.at += len(r.text[r.at:]) - len(strings.TrimLeft(r.text[r.at:], blanks))
		start := r.at
		continued := r.skipLine()
		part := r.text[start:r.at]
		r.lineEnd()
		// Skip blank lines and comments, but only at the start of a logical line. As in Java, a
		// line that holds only a backslash adds no text, so the line after it can still be a
		// comment.
		if joined.Len() == 0 {
			if part == "" || part[0] == '#' || part[0] == '!' {
				continue
			}
			number = r.line - 1
			r.begin = start
		}
		if !continued {
			joined.WriteString(part)
			return joined.String(), number, true
		}
		joined.WriteString(part[:len(part)-1])
		if r.at == len(r.text) && !strings.HasSuffix(r.text, "\r\n") {
			// The text ends in a continued line. Return it even if it is empty, because Java then
			// creates an entry with an empty key.
			return joined.String(), number, true
		}
	}
	return joined.String(), number, joined.Len() > 0
}

// skipLine moves to the end of the line. It reports whether the line is continued: whether it ends
// with a backslash that is not escaped.
func (r *reader) skipLine() (continued bool) {
	for ; r.at < len(r.text) && r.text[r.at] != '\n' && r.text[r.at] != '\r'; r.at++ {
		continued = r.text[r.at] == '\\' && !continued
	}
	return continued
}

// lineEnd skips one line end: \n, \r or \r\n.
func (r *reader) lineEnd() {
	r.line++
	if strings.HasPrefix(r.text[r.at:], "\r\n") {
		r.at++
	}
	if r.at < len(r.text) {
		r.at++
	}
}

// split splits a logical line after its key: at the first '=', ':' or blank that is not escaped.
// Blanks around the separator belong to neither part.
func split(line string) (key, value string) {
	end := len(line)
	for i := 0; i < len(line); i++ {
		if line[i] == '\\' {
			i++
		} else if strings.IndexByte("=:"+blanks, line[i]) >= 0 {
			end = i
			break
		}
	}
	value = strings.TrimLeft(line[end:], blanks)
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], blanks)
	}
	return line[:end], value
}

// unescape replaces \t, \n, \r, \f and \uXXXX. Before any other character it removes the backslash.
func unescape(s string) (string, error) {
	if strings.IndexByte(s, '\\') < 0 {
		return s, nil
	}
	var b strings.Builder
	// units collects consecutive \u escapes, because two of them may form a surrogate pair.
	var units []uint16
	flush := func() {
		b.WriteString(string(utf16.Decode(units)))
		units = units[:0]
	}
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+1 < len(s) && s[i+1] == 'u' {
			unit, ok := hex4(s[i+2:])
			if !ok {
				return "", fmt.Errorf(`%w: \u must be followed by four hexadecimal digits; write a backslash as \\`, ErrSyntax)
			}
			units = append(units, unit)
			i += 5
			continue
		}
		flush()
		c := s[i]
		if c == '\\' {
			i++
			if i == len(s) {
				break
			}
			c = s[i]
			if at := strings.IndexByte("tnrf", c); at >= 0 {
				c = "\t\n\r\f"[at]
			}
		}
		b.WriteByte(c)
	}
	flush()
	return b.String(), nil
}

// hex4 parses the four hexadecimal digits at the start of s.
func hex4(s string) (n uint16, ok bool) {
	if len(s) < 4 {
		return 0, false
	}
	unit, err := strconv.ParseUint(s[:4], 16, 16)
	return uint16(unit), err == nil
}
