package records

import (
	"bytes"
	"fmt"
	"io"

	"gregor/internal/base/charset"
	"gregor/internal/cli/input"
)

const maxLineBytes = 64 << 20

// eachLine calls use with each line and its number, until use fails. The format is that of
// --input. In JSON, an object that is indented as by jq counts as one line.
func eachLine(in io.Reader, format string, use func(number int, line []byte) error) error {
	lines := input.NewRawLines(in, maxLineBytes)
	if format != "raw" {
		lines = input.NewLines(charset.NewReader(in), maxLineBytes)
	}
	for number := 1; ; number++ {
		line, err := lines.Next()
		if err == io.EOF {
			return nil
		}
		if format == "json" && string(bytes.TrimSpace(line)) == "{" {
			line, err = restOfObject(lines, line)
		}
		if err == nil {
			err = use(number, line)
		}
		if err != nil {
			return fmt.Errorf("line %d and the lines after it are not written: %v", number, err)
		}
		number += bytes.Count(line, []byte("\n"))
	}
}

func restOfObject(lines *input.Lines, object []byte) ([]byte, error) {
	for len(object) < maxLineBytes {
		line, err := lines.Next()
		if err == io.EOF {
			break
		}
		object = append(append(object, '\n'), line...)
		if err != nil || bytes.HasPrefix(line, []byte("}")) {
			return object, err
		}
	}
	return object, nil
}
