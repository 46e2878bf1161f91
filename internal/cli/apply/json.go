package apply

import (
	"encoding/json/jsontext"
	"strings"

	"go.yaml.in/yaml/v3"
)

// jsonReader turns JSON into the nodes of YAML. The YAML library cannot read it, because it lacks
// some of JSON's escapes, and limits the length of keys.
type jsonReader struct {
	decoder *jsontext.Decoder
	text    string
	// line is the line of the offset counted.
	line, counted int
}

// jsonDocument parses a text whose syntax is that of JSON.
func (w *walker) jsonDocument(text string) []*yaml.Node {
	// The walker reports a repeated key, with both lines.
	r := jsonReader{decoder: jsontext.NewDecoder(strings.NewReader(text), jsontext.AllowDuplicateNames(true)), text: text, line: 1}
	root, err := r.node()
	if err != nil {
		w.mistakes = append(w.mistakes, mistake{r.line, "this is not valid JSON: " + err.Error()})
		return nil
	}
	return []*yaml.Node{root}
}

func (r *jsonReader) node() (*yaml.Node, error) {
	start := len(r.text) - len(strings.TrimLeft(r.text[r.decoder.InputOffset():], " \t\n,:"))
	r.line += strings.Count(r.text[r.counted:start], "\n")
	r.counted = start
	token, err := r.decoder.ReadToken()
	if err != nil {
		return nil, err
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: token.String(), Line: r.line}
	switch token.Kind() {
	case '"':
		n.Style = yaml.DoubleQuotedStyle
	case 'n':
		n.Tag = "!!null"
	case '[':
		n.Kind = yaml.SequenceNode
		return n, r.children(n)
	case '{':
		n.Kind = yaml.MappingNode
		return n, r.children(n)
	}
	return n, nil
}

// children reads the rest of a list or an object.
func (r *jsonReader) children(parent *yaml.Node) error {
	for r.decoder.PeekKind() != ']' && r.decoder.PeekKind() != '}' {
		child, err := r.node()
		if err != nil {
			return err
		}
		parent.Content = append(parent.Content, child)
	}
	_, err := r.decoder.ReadToken()
	return err
}
