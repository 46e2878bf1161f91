package groups

import (
	"bytes"
	"io"

	"gregor/internal/cli/tool"
)

// jsonList prints a JSON array incrementally. The output equals the output of tool.PrintJSON for
// the whole array.
type jsonList struct {
	out   io.Writer
	begun bool
	part  bytes.Buffer
}

const jsonListEnd = "\n]\n"

// add prints one or more groups.
func (l *jsonList) add(groups []groupDescription) error {
	l.part.Reset()
	if err := tool.PrintJSON(&l.part, groups); err != nil {
		return err
	}
	text := bytes.TrimSuffix(l.part.Bytes(), []byte(jsonListEnd))
	if l.begun {
		text[0] = ',' // Replace the opening bracket, to continue the array.
	}
	l.begun = true
	_, err := l.out.Write(text)
	return err
}

func (l *jsonList) end() error {
	if !l.begun {
		return tool.PrintJSON(l.out, []groupDescription{})
	}
	_, err := io.WriteString(l.out, jsonListEnd)
	return err
}
