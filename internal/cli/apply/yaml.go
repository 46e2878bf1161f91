package apply

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"

	"go.yaml.in/yaml/v3"
)

const (
	// maxValues limits the values of a file after its aliases are expanded.
	maxValues = 2_000_000
	// maxValueBytes is the limit of strings in Kafka's protocol.
	maxValueBytes = 32767
	maxMergeDepth = 20
)

// mistake is something wrong in a line of the file.
type mistake struct {
	line int
	text string
}

// walker reads the nodes of a YAML file. It notes each mistake and goes on, so that the user sees
// all of them at once.
type walker struct {
	mistakes []mistake
	values   int
}

// fail notes a mistake. It names a typographic character in a value without quotes, because a
// no-break space after a colon or a dash turns a mapping or a list into such a value.
func (w *walker) fail(n *yaml.Node, format string, args ...any) {
	if w.values > maxValues {
		return
	}
	text := fmt.Sprintf(format, args...)
	if hint := tool.Lookalike(n.Value); n.Style == 0 && !strings.Contains(text, hint) {
		text += hint
	}
	w.mistakes = append(w.mistakes, mistake{n.Line, text})
}

// documents parses the text. It leaves out empty documents.
func (w *walker) documents(text string) (roots []*yaml.Node) {
	if json.Valid([]byte(text)) {
		return w.jsonDocument(text)
	}
	// The library knows only the directive of version 1.1. Both versions mean the same here,
	// because values are taken as they are written.
	text = regexp.MustCompile(`(?m)^%YAML[ \t]+1\.2\b`).ReplaceAllString(text, "%YAML 1.1")
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return roots
		}
		if err != nil {
			w.mistakes = append(w.mistakes, syntaxMistake(text, err))
			return nil
		}
		if len(document.Content) > 0 && !isNull(document.Content[0]) {
			roots = append(roots, document.Content[0])
		}
	}
}

// syntaxMistake finds the line of a syntax error. The library names no line for some errors, and
// the beginning of the enclosing block for others.
func syntaxMistake(text string, err error) mistake {
	parts := regexp.MustCompile(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)`).FindStringSubmatch(err.Error())
	lines := strings.SplitAfter(text, "\n")
	named, _ := strconv.Atoi(parts[1])
	// The mistake is in the first line with which the file fails in this way.
	first, last := min(max(named, 1), len(lines)), len(lines)
	for first < last {
		middle := (first + last) / 2
		if failsWith(strings.Join(lines[:middle], ""), err) {
			last = middle
		} else {
			first = middle + 1
		}
	}
	line, hint := lines[first-1], ""
	switch {
	case strings.Contains(line[:len(line)-len(strings.TrimLeft(line, " \t-"))], "\t"):
		hint = "; indent with spaces, because YAML forbids tabs there"
	case strings.Contains(line, "*") && !strings.Contains(parts[2], "unknown anchor"):
		hint = `; put a wildcard in quotes: "*"`
	case tool.Lookalike(line) != "":
		hint = tool.Lookalike(line)
	case first > 1 && tool.Lookalike(lines[first-2]) != "": // A key without a plain space goes on in the next line.
		first--
		hint = tool.Lookalike(lines[first-1])
	}
	return mistake{first, "this is not valid YAML: " + parts[2] + hint}
}

func failsWith(text string, want error) bool {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		if err := decoder.Decode(new(yaml.Node)); err != nil {
			return err.Error() == want.Error()
		}
	}
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// resolve follows an alias. Beyond the limit of values, every node is empty.
func (w *walker) resolve(n *yaml.Node) *yaml.Node {
	if w.values == maxValues {
		w.fail(n, "the file has more than %d values once its aliases are expanded", maxValues)
	}
	w.values++
	if w.values > maxValues {
		return &yaml.Node{Line: n.Line}
	}
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// text returns a single value as it is written, so that 0123 and no stay what they look like.
func (w *walker) text(n *yaml.Node, what string) string {
	n = w.resolve(n)
	switch {
	case n.Kind != yaml.ScalarNode:
		w.fail(n, "%s must be a single value", what)
	case isNull(n) && n.Value == "":
		w.fail(n, "%s has no value", what)
	case isNull(n):
		w.fail(n, "%s has no value; if you mean the text %s, put it in quotes", what, n.Value)
	case n.Style&yaml.TaggedStyle != 0 && !slices.Contains([]string{"!!str", "!!int", "!!float", "!!bool"}, n.Tag):
		w.fail(n, "%s has the tag %s, which means nothing here", what, n.Tag)
	case len(n.Value) > maxValueBytes:
		w.fail(n, "%s is longer than %d bytes", what, maxValueBytes)
	case n.Style == 0 && tool.Lookalike(n.Value) != "":
		w.fail(n, "%s has a typographic character%s; if you mean it, put the value in plain quotes", what, tool.Lookalike(n.Value))
	default:
		return n.Value
	}
	return ""
}

// checked returns a value, and notes the error of check unless the value has another mistake.
func (w *walker) checked(n *yaml.Node, what string, check func(string) error) string {
	before := len(w.mistakes)
	text := w.text(n, what)
	if err := check(text); err != nil && len(w.mistakes) == before {
		w.fail(n, "%s: %v", what, err)
	}
	return text
}

func (w *walker) name(n *yaml.Node, what string) string {
	return w.checked(n, what, func(text string) error {
		if text == "" {
			return errors.New("it must not be empty")
		}
		return nil
	})
}

func (w *walker) number(n *yaml.Node, what string, least, most int) (number int) {
	w.checked(n, what, func(text string) (err error) {
		number, err = strconv.Atoi(text)
		if err != nil || number < least || number > most {
			return fmt.Errorf("%q is not a whole number from %d to %d", text, least, most)
		}
		return nil
	})
	return number
}

// choice returns the one of choices that a value names, in any case and with any separators.
func (w *walker) choice(n *yaml.Node, what string, choices ...string) (chosen string) {
	w.checked(n, what, func(text string) error {
		i := slices.IndexFunc(choices, func(c string) bool { return simplified(c) == simplified(text) })
		if i < 0 {
			return fmt.Errorf("%q is none of %s", text, strings.Join(choices, ", "))
		}
		chosen = choices[i]
		return nil
	})
	return chosen
}

var separators = strings.NewReplacer("_", "", "-", "", ".", "", " ", "")

func simplified(word string) string { return separators.Replace(strings.ToLower(word)) }

// items returns the elements of a list, or else the value itself.
func (w *walker) items(n *yaml.Node) []*yaml.Node {
	if list := w.resolve(n); list.Kind == yaml.SequenceNode {
		return list.Content
	}
	return []*yaml.Node{n}
}

// field is an entry of a mapping.
type field struct {
	name       string
	key, value *yaml.Node
}

// fields returns the entries of a mapping, followed by those that it merges with <<.
func (w *walker) fields(n *yaml.Node, what string, depth int) (all []field) {
	n = w.resolve(n)
	if isNull(n) {
		return nil
	}
	if n.Kind != yaml.MappingNode {
		w.fail(n, "%s must have lines of the form KEY: VALUE", what)
		return nil
	}
	lines := map[string]int{}
	var merged []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		if pair[0].Tag == "!!merge" {
			merged = append(merged, w.items(pair[1])...)
			continue
		}
		name := w.name(pair[0], "a key")
		if first, exists := lines[name]; exists {
			w.fail(pair[0], "%s is already in line %d", name, first)
		} else if name != "" {
			lines[name] = pair[0].Line
			all = append(all, field{name, pair[0], pair[1]})
		}
	}
	for _, other := range merged {
		if depth == maxMergeDepth {
			w.fail(other, "<< is nested more than %d times, or merges itself", maxMergeDepth)
			w.values = maxValues + 1
		}
		for _, f := range w.fields(other, "the value of <<", depth+1) {
			if _, exists := lines[f.name]; !exists {
				lines[f.name] = f.key.Line
				all = append(all, f)
			}
		}
	}
	return all
}

// record returns the values of a mapping with known keys. Keys that begin with x- are for anchors
// and other tools.
func (w *walker) record(n *yaml.Node, what string, keys ...string) map[string]*yaml.Node {
	values := map[string]*yaml.Node{}
	for _, f := range w.fields(n, what, 0) {
		if slices.Contains(keys, f.name) {
			values[f.name] = f.value
		} else if similar := suggestion(f.name, keys); similar != "" {
			w.fail(f.key, "%s has no key %s; did you mean %s?", what, f.name, similar)
		} else if !strings.HasPrefix(f.name, "x-") {
			w.fail(f.key, "%s has no key %s; it has %s", what, f.name, words.Enumerate(keys))
		}
	}
	return values
}

// suggestion returns the key that name is a typo of, or that other tools call so.
func suggestion(name string, keys []string) string {
	elsewhere := map[string]string{
		"config": "settings", "configs": "settings", "replicationfactor": "replicas", "replication": "replicas",
		"numpartitions": "partitions", "operation": "allow", "operations": "allow", "patterntype": "pattern", "prefixed": "pattern",
	}
	name = simplified(name)
	for _, key := range keys {
		if elsewhere[name] == key || len(name) < 30 && words.Distance(name, simplified(key)) <= min(2, len(key)/2) {
			return key
		}
	}
	return ""
}
