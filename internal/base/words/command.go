package words

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Command returns a command, or a part of one, as a user can paste it: into a POSIX shell, or on Windows into cmd.exe.
// Each argument becomes one word, which is quoted only if it needs that.
//
// Write what the user has to fill in as capitals, such as FILE or HOST:PORT, which stay as they are. Put operators such as &&
// between two calls. The result can have a percent sign, so it is an argument of Printf, and never a part of the format.
func Command(args ...string) string {
	return commandOn(runtime.GOOS, args)
}

// Path returns a name of the same file that no program takes for an option, or for a file of arguments.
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

// plain are the characters that mean nothing to any shell.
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
	if body != text { // a shell drops the line ends at the end of a command's output
		return posixWord(body) + posixWord(text[len(body):])
	}
	// What cannot be seen cannot be copied, and a terminal would obey it. Not every sh knows $'...'.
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

// windowsWord quotes for two readers. cmd.exe replaces %NAME% even between quotes, and knows ^ only outside them. The program then
// splits its line itself, and halves the backslashes before a quote. Commas and @ are quoted for the sake of PowerShell.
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
		case unicode.IsControl(r): // cmd.exe has no way to write it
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
