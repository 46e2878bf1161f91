package jvm

import (
	"errors"
	"slices"
	"strings"
)

const blanks = " \t\n\r\f\v"

func isBlank(c rune) bool { return strings.ContainsRune(blanks, c) }

// takesArgument reports whether the next word belongs to this option of Java, or of
// kafka-run-class.
func takesArgument(word string) bool {
	return slices.Contains([]string{
		"-name", "-cp", "-classpath", "--class-path", "-p", "--module-path", "--upgrade-module-path", "--add-modules", "--add-opens",
		"--add-exports", "--add-reads", "--limit-modules", "--patch-module", "--enable-native-access",
	}, word)
}

// shellWords splits an environment variable that Kafka's scripts expand on Java's command line,
// such as KAFKA_OPTS. Like the shell, it splits at blanks and treats quotes as ordinary characters.
//
// If one of the resulting words is not an option, Java would fail to start. shellWords then tries
// again, honouring the quotes. They may enclose a value with blanks, or the whole variable.
func shellWords(text string) []string {
	words := strings.FieldsFunc(text, isBlank)
	if onlyOptions(words) {
		return words
	}
	unquoted, err := quotedWords(text)
	if err != nil {
		return words
	}
	text = strings.Trim(text, blanks)
	if len(unquoted) == 1 && (text[0] == '"' || text[0] == '\'') {
		return shellWords(unquoted[0])
	}
	return unquoted
}

func onlyOptions(words []string) bool {
	for i := 0; i < len(words); i++ {
		if takesArgument(words[i]) {
			i++
		} else if words[i][0] != '-' && words[i][0] != '@' {
			return false
		}
	}
	return true
}

var errOpenQuote = errors.New("a quote is not closed")

// quotedWords splits text into words as the JVM does for a VMOptionsFile, or for an environment
// variable such as JAVA_TOOL_OPTIONS. Single or double quotes may enclose any part of a word. There
// are no escapes and no comments.
func quotedWords(text string) ([]string, error) {
	var words []string
	for {
		text = strings.TrimLeft(text, blanks)
		if text == "" {
			return words, nil
		}
		var word strings.Builder
		for text != "" && !isBlank(rune(text[0])) {
			first, rest := text[:1], text[1:]
			if first != `"` && first != "'" {
				word.WriteString(first)
				text = rest
				continue
			}
			enclosed, after, closed := strings.Cut(rest, first)
			if !closed {
				return nil, errOpenQuote
			}
			word.WriteString(enclosed)
			text = after
		}
		words = append(words, word.String())
	}
}

// fileWords splits a file of arguments (@FILE). Outside quotes, # begins a comment. Inside quotes,
// a backslash escapes a letter or continues the line, and the end of the line closes the quote.
func fileWords(text string) ([]string, error) {
	var words []string
	var word strings.Builder
	var quote byte
	endWord := func() {
		if word.Len() > 0 {
			words = append(words, word.String())
		}
		word.Reset()
		quote = 0
	}
	for text != "" {
		c := text[0]
		text = text[1:]
		switch {
		case c == '\n' || c == '\r' || quote == 0 && isBlank(rune(c)):
			endWord()
		case quote == 0 && c == '#':
			// Refuse an unquoted # in a -D option. Java would drop the whole option. Treating the #
			// as the start of a comment is no better, because it could cut a password short.
			if strings.HasPrefix(word.String(), "-D") {
				return nil, errors.New("an option -D has a #: write its value in quotes, or a blank before a comment")
			}
			endWord()
			text = strings.TrimLeftFunc(text, func(c rune) bool { return c != '\n' && c != '\r' })
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0 && c == '\\':
			var letter string
			letter, text = unescape(text)
			word.WriteString(letter)
		default:
			word.WriteByte(c)
		}
	}
	endWord()
	return words, nil
}

// unescape decodes an escape sequence. text is the input after the backslash, and rest is the input
// after the sequence.
func unescape(text string) (letter, rest string) {
	if text == "" || text[0] == '\n' || text[0] == '\r' {
		return "", strings.TrimLeft(text, blanks)
	}
	if i := strings.IndexByte("nrtf", text[0]); i >= 0 {
		return "\n\r\t\f"[i : i+1], text[1:]
	}
	return text[:1], text[1:]
}
