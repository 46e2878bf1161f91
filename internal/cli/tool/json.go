package tool

import (
	"encoding/json"
	"io"
)

// PrintJSON writes v as indented JSON, followed by a newline. Tools use it for --output json.
func PrintJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}
