package groups

import (
	"bytes"
	"io"

	"gregor/internal/cli/tool"
)

// jsonList prints a list in parts. The text is the same as that of tool.PrintJSON for the whole list.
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
		text[0] = ',' // in place of the bracket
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
