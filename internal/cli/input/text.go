package input

import (
	"fmt"
	"os"
	"strings"

	"gregor/internal/base/charset"
	"gregor/internal/cli/tool"
)

// ReadText reads a text file as [charset.Decode] does. Lines may end in \n, \r\n or \r, and end in
// \n in the result.
func ReadText(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("Unable to read file %s: %v", path, tool.Cause(err))
	}
	text, err := DecodeText(data)
	if err != nil {
		return "", FileError(path, err)
	}
	return text, nil
}

// FileError puts the file's name before a lineError.
func FileError(path string, err error) error { return fmt.Errorf("%s %w", path, err) }

// lineError is an error in one line of an input file. With FileError it reads "FILE line 3:
// message".
type lineError struct {
	line    int
	message string
}

func (e *lineError) Error() string { return fmt.Sprintf("line %d: %s", e.line, e.message) }

func LineErrorf(line int, format string, args ...any) error {
	return &lineError{line, fmt.Sprintf(format, args...)}
}

// DecodeText is like [ReadText], for the content of a file.
func DecodeText(data []byte) (string, error) {
	text, err := charset.Decode(data)
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), err
}

// lineAt returns the line number, counted from 1, of the byte offset at.
func lineAt(text string, at int) int { return 1 + strings.Count(text[:min(at, len(text))], "\n") }
