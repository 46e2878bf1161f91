package properties

import (
	"regexp"
	"strings"
	"sync"
)

// Written is a setting as it stands in its file.
type Written struct {
	Key  string
	Line int
	// Text is the value before its escapes are replaced. A continued line is joined with the next one.
	Text string
	// TakesNextLine says that a backslash at the end of a line has added what looks like another setting or a comment to the value.
	TakesNextLine bool
}

var continuedBySetting = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\\(\r\n|\r|\n)[ \t]*([#!]|[A-Za-z][\w.-]+[ \t]*(=|:[ \t\d]))`)
})

// AsWritten returns the settings of a file that [Parse] accepts. If a key occurs twice, the last one wins.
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
		settings[key] = Written{Key: key, Line: number, Text: value, TakesNextLine: continuedBySetting().MatchString(text[lines.begin:lines.at])}
	}
}

// Unescape returns what a text in a properties file is read as, or "" if it has an invalid \u.
func Unescape(text string) string {
	value, _ := unescape(text)
	return value
}

// LosesBackslashes reports whether a path, as it is written in a properties file, has separators that are read as escapes. The escapes
// that Java's Properties.store writes do not count, nor does needless escaping of punctuation in a path of Unix.
func LosesBackslashes(path string) bool {
	path = strings.ReplaceAll(path, `\:`, ":")
	if server, ok := strings.CutPrefix(path, `\\`); ok && !strings.Contains(server, `\`) && strings.Contains(server, "/") {
		return true // \\server/share
	}
	hasDrive := len(path) >= 2 && path[1] == ':'
	if hasDrive && len(path) == 2 {
		return true // D:\ before an empty line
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
