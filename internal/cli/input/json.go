package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
)

// This file parses the JSON input of kafka-reassign-partitions, kafka-leader-election and
// kafka-delete-records. Errors use Kafka's text, plus the line number. These operations cannot be
// undone, so the parser rejects two mistakes that Kafka ignores: a duplicate field, and a known
// field name in the wrong case.

// Value is a value of a JSON file: nil, a bool, a json.Number, a string, a []Value or an Object.
type Value struct {
	value any
	file  *file
	at    int // the byte offset of the value in the file
	end   int
}

type Object struct {
	Value
	fields map[string]Value
}

type file struct{ path, text string }

// Errorf returns an error that starts with the value's file name and line number.
func (v Value) Errorf(format string, args ...any) error {
	err := LineErrorf(lineAt(v.file.text, v.at), format, args...)
	if v.file.path == "" {
		return err
	}
	return FileError(v.file.path, err)
}

// String returns the value's JSON text, compacted to one line.
func (v Value) String() string {
	var b bytes.Buffer
	if err := json.Compact(&b, []byte(v.file.text[v.at:v.end])); err != nil {
		return v.file.text[v.at:v.end]
	}
	return b.String()
}

// ReadJSON reads a file that holds one JSON object.
func ReadJSON(path string) (Object, error) {
	text, err := ReadText(path)
	if err != nil {
		return Object{}, err
	}
	return ParseJSON(path, text)
}

func ParseJSON(path, text string) (Object, error) {
	file := &file{path, text}
	whole := Value{file: file, end: len(text)}
	var valid json.RawMessage
	if err := json.Unmarshal([]byte(text), &valid); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			// The offset lies just after the invalid character.
			read := text[:min(len(text), int(syntax.Offset))]
			_, size := utf8.DecodeLastRuneInString(read)
			whole.at = len(read) - size
		}
		return Object{}, fmt.Errorf("The input string is not a valid JSON\n%w", whole.Errorf("%s", jsonMistake(text, whole.at, err)))
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	v, err := file.next(d)
	if err != nil {
		return Object{}, err
	}
	return v.object()
}

// jsonMistake describes a JSON syntax error, with advice for common mistakes.
func jsonMistake(text string, at int, err error) string {
	r, _ := utf8.DecodeRuneInString(text[at:])
	before := strings.TrimRight(text[:at], " \t\n")
	switch {
	case strings.TrimSpace(text) == "":
		return "the file is empty"
	case strings.Contains(text, "Proposed partition reassignment configuration"),
		strings.HasPrefix(text, "Current partition replica assignment"):
		return "the file contains everything that --generate or --execute printed. Keep only the {...} that you want"
	case (r == ']' || r == '}') && strings.HasSuffix(before, ","):
		return fmt.Sprintf("the comma before %c is one too many", r)
	case tool.ExplainRune(r) != "":
		return tool.ExplainRune(r)
	case strings.HasPrefix(err.Error(), "unexpected end"):
		return "the file ends too early: a ], a } or a quote is missing"
	}
	return err.Error()
}

// next reads one value. The text is known to be JSON.
func (f *file) next(d *json.Decoder) (Value, error) {
	before := f.text[d.InputOffset():]
	v := Value{file: f, at: len(f.text) - len(strings.TrimLeft(before, " \t\n,:"))}
	token, err := d.Token()
	if err != nil {
		return v, err
	}
	v.value, v.end = token, int(d.InputOffset())
	switch token {
	case json.Delim('['):
		list := []Value{}
		for d.More() {
			item, err := f.next(d)
			if err != nil {
				return v, err
			}
			list = append(list, item)
		}
		v.value = list
	case json.Delim('{'):
		o := Object{fields: map[string]Value{}}
		for d.More() {
			key, err := f.next(d)
			if err != nil {
				return v, err
			}
			name, _ := key.value.(string)
			if _, twice := o.fields[name]; twice {
				return v, key.Errorf("the field `%s` appears twice in one object: remove one of them", name)
			}
			if o.fields[name], err = f.next(d); err != nil {
				return v, err
			}
		}
		v.value = &o
	default:
		return v, nil
	}
	_, err = d.Token() // Consume the closing bracket or brace.
	v.end = int(d.InputOffset())
	if o, ok := v.value.(*Object); ok {
		o.Value = v
		v.value = *o
	}
	return v, err
}

func (v Value) object() (Object, error) {
	o, ok := v.value.(Object)
	if !ok {
		return o, v.Errorf("Expected JSON object, received %s", v)
	}
	return o, nil
}

func (v Value) list() ([]Value, error) {
	list, ok := v.value.([]Value)
	if !ok {
		return nil, v.Errorf("Expected JSON array, received %s", v)
	}
	return list, nil
}

func (v Value) Text() (string, error) {
	s, ok := v.value.(string)
	if !ok {
		return "", v.Errorf("Expected `String` value, received %s", v)
	}
	return s, nil
}

func (v Value) Int() (int32, error) {
	n, err := v.number(32, "Integer")
	return int32(n), err
}

func (v Value) Long() (int64, error) { return v.number(64, "Long") }

func (v Value) number(bits int, kind string) (int64, error) {
	if n, ok := v.value.(json.Number); ok {
		if i, err := strconv.ParseInt(n.String(), 10, bits); err == nil {
			return i, nil
		}
	}
	return 0, v.Errorf("Expected `%s` value, received %s", kind, v)
}

// Optional returns the named field, and whether it exists. It returns an error if the field is
// there only with different capitalization.
func (o Object) Optional(name string) (Value, bool, error) {
	if v, ok := o.fields[name]; ok {
		return v, true, nil
	}
	for other, v := range o.fields {
		if strings.EqualFold(other, name) {
			return v, false, v.Errorf("No such field exists: `%s`. Write it like this instead of `%s`: JSON names are case-sensitive",
				name, other)
		}
	}
	return Value{}, false, nil
}

func (o Object) Field(name string) (Value, error) {
	v, ok, err := o.Optional(name)
	if err == nil && !ok {
		err = o.Errorf("No such field exists: `%s`", name)
	}
	return v, err
}

// Partition reads the fields that name a partition.
func (o Object) Partition() (p ident.TopicPartition, err error) {
	topic, err := o.Field("topic")
	if err != nil {
		return p, err
	}
	if p.Topic, err = topic.Text(); err != nil {
		return p, err
	}
	id, err := o.Field("partition")
	if err != nil {
		return p, err
	}
	p.Partition, err = id.Int()
	return p, err
}

// Version checks that the field "version" is 1 or absent.
func (o Object) Version() error {
	v, ok, err := o.Optional("version")
	if err != nil || !ok {
		return err
	}
	n, err := v.Int()
	if err == nil && n != 1 {
		err = v.Errorf("Not supported version field value %d", n)
	}
	return err
}

// Objects returns the elements of the named array of objects, or nil if the field is absent.
func (o Object) Objects(name string) ([]Object, error) {
	v, ok, err := o.Optional(name)
	if err != nil || !ok {
		return nil, err
	}
	return ListOf(v, Value.object)
}

// ListOf converts each element of the JSON array v with the function each.
func ListOf[T any](v Value, each func(Value) (T, error)) ([]T, error) {
	list, err := v.list()
	if err != nil {
		return nil, err
	}
	out := make([]T, len(list))
	for i, item := range list {
		if out[i], err = each(item); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// JSONText encodes v as JSON on one line.
func JSONText(v any) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return fmt.Sprint(v)
	}
	return strings.TrimSuffix(b.String(), "\n")
}
