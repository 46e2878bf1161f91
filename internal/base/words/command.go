package words

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Command joins args into a command line that a user can paste into a POSIX shell, or into cmd.exe
// on Windows. Each argument becomes one word, and is quoted only if necessary.
//
// Write placeholders in capitals, such as FILE or HOST:PORT; these are not quoted. Shell operators
// such as && would be quoted, so put them between two calls. The result may contain a percent sign,
// so never use it as part of a Printf format.
func Command(args ...string) string {
	return commandOn(runtime.GOOS, args)
}

// Path prefixes a file name that starts with - or @ with "./", so that programs do not mistake it
// for an option or an argument file.
func Path(file string) string {
	if strings.HasPrefix(file, "-") || strings.HasPrefix(file, "@") {
		return "." + string(filepath.Separator) + file
	}
	return file
}

func commandOn(system string, args []string) string {
	quote := posixWord
	if system == "windows" {
		quote = windowsWord
	}
	quoted := make([]string, len(args))
	for i, arg := range args {
		quoted[i] = quote(arg)
	}
	return strings.Join(quoted, " ")
}

// plain contains the characters that have no special meaning in any shell.
const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:+"

func consistsOf(text, characters string) bool {
	return text != "" && strings.Trim(text, characters) == ""
}

func posixWord(text string) string {
	if consistsOf(text, plain+",=@%") && text[0] != '=' { // zsh replaces =name by the path of that program
		return text
	}
	body := strings.TrimRight(text, "\n")
	if utf8.ValidString(body) && !strings.ContainsFunc(body, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	// Quote trailing newlines separately, because the $(...) below would strip them.
	if body != text {
		return posixWord(body) + posixWord(text[len(body):])
	}
	// Unprintable characters cannot be copied, and a terminal would interpret them. Let printf
	// produce them from octal escapes, because not every sh supports $'...'.
	var format strings.Builder
	for i, b := range []byte(text) {
		if strings.IndexByte(plain+" ", b) < 0 || (i == 0 && b == '-') {
			fmt.Fprintf(&format, `\%03o`, b)
		} else {
			format.WriteByte(b)
		}
	}
	return `"$(printf '` + format.String() + `')"`
}

// windowsWord quotes an argument for the two parsers that see it on Windows. First cmd.exe expands
// %NAME% even inside quotes, and honours the escape ^ only outside them. Then the program splits
// its own command line, and halves the backslashes before a quote. Commas and @ are quoted for
// PowerShell.
func windowsWord(text string) string {
	if consistsOf(text, plain+`\=`) {
		return text
	}
	var word strings.Builder
	backslashes := ""
	for _, r := range text {
		switch {
		case r == '"':
			word.WriteString(backslashes + `"\^""`)
		case r == '%':
			word.WriteString(backslashes + `"^%"`)
		case unicode.IsControl(r): // cmd.exe cannot express control characters.
			word.WriteRune(utf8.RuneError)
		default:
			word.WriteRune(r)
		}
		if r == '\\' {
			backslashes += `\`
		} else {
			backslashes = ""
		}
	}
	return `"` + word.String() + backslashes + `"`
}
