package properties

import (
	"regexp"
	"strings"
	"sync"
)

// Written is an entry of a properties file in its raw form, with its line number.
type Written struct {
	Key  string
	Line int
	// Text is the value before its escapes are replaced. A continued line is joined with the next
	// one.
	Text string
	// TakesNextLine is set if a trailing backslash has joined the value with a line that looks like
	// a separate setting or a comment. That is probably a mistake.
	TakesNextLine bool
}

var continuedBySetting = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\\(\r\n|\r|\n)[ \t]*([#!]|[A-Za-z][\w.-]+[ \t]*(=|:[ \t\d]))`)
})

// AsWritten returns the entries of a properties file without decoding the escapes in their values.
// The file must be valid for [Parse]. If a key occurs twice, the last entry wins.
func AsWritten(data []byte) map[string]Written {
	text, _ := Decode(data)
	settings := map[string]Written{}
	lines := reader{text: text, line: 1}
	for {
		line, number, ok := lines.next()
		if !ok {
			return settings
		}
		key, value := split(line)
		key = Unescape(key)
		settings[key] = Written{
			Key:           key,
			Line:          number,
			Text:          value,
			TakesNextLine: continuedBySetting().MatchString(text[lines.begin:lines.at]),
		}
	}
}

// Unescape decodes the backslash escapes of a properties file in text. It returns "" if text
// contains an invalid \u escape.
func Unescape(text string) string {
	value, _ := unescape(text)
	return value
}

// LosesBackslashes reports whether a raw value looks like a Windows path whose backslashes the
// parser would consume as escapes. It ignores the escapes that Java's Properties.store writes, and
// needlessly escaped punctuation in a Unix path.
func LosesBackslashes(path string) bool {
	path = strings.ReplaceAll(path, `\:`, ":")
	if server, ok := strings.CutPrefix(path, `\\`); ok && !strings.Contains(server, `\`) && strings.Contains(server, "/") {
		return true // \\server/share would lose one of its leading backslashes.
	}
	hasDrive := len(path) >= 2 && path[1] == ':'
	if hasDrive && len(path) == 2 {
		return true // The backslash of D:\ has been read as a line continuation.
	}
	ofUnix := !hasDrive && strings.Contains(path, "/")
	for i := 0; i < len(path)-1; i++ {
		if path[i] != '\\' {
			continue
		}
		followsDrive := hasDrive && i == 2
		i++
		_, hasDigits := hex4(path[i+1:])
		switch c := path[i]; {
		case c == '\\', c == '/':
		case followsDrive:
			return true
		case c == 'u' && hasDigits, strings.IndexByte(" =#!", c) >= 0:
		case ofUnix && strings.IndexByte(`.-_$@&+~()[]{}"'`, c) >= 0:
		default:
			return true
		}
	}
	return false
}
