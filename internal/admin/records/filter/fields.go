package filter

import (
	"strconv"
	"unsafe"

	"gregor/internal/admin/records/codec"

	"github.com/tidwall/gjson"
)

var roots = []string{"key", "value", "headers", "partition", "offset", "timestamp"}

const itemRoot = "#"

// kind is the type of the constant that a field is compared with. A whole key, value or header has
// no type of its own, so it is read as that kind: both key == 42 and key == "42" find the key 42.
type kind int

const (
	anyKind kind = iota
	textKind
	numberKind
)

// field is a place in a record. The path has names of members, and indexes of elements.
type field struct {
	root string
	path []string
}

func (f field) operand(k kind) operand {
	var escaped []string
	var pathBytes int64
	for _, name := range f.path {
		escaped = append(escaped, gjson.Escape(name))
		pathBytes += int64(len(name))
	}
	return func(s *subject) (any, bool) {
		if !s.pay(pathBytes) {
			return nil, false
		}
		switch f.root {
		case "key":
			return s.inPart(&s.key, escaped, k)
		case "value":
			return s.inPart(&s.value, escaped, k)
		case "headers":
			return s.inHeaders(f.path, escaped, k)
		case "partition":
			return int(s.record.Partition), len(f.path) == 0
		case "offset":
			return s.record.Offset, len(f.path) == 0
		case "timestamp":
			return s.record.Timestamp, len(f.path) == 0
		}
		return s.inItem(f.path)
	}
}

func exists(o operand) operand {
	return func(s *subject) (any, bool) {
		_, ok := o(s)
		return ok, true
	}
}

func orNil(o operand) operand {
	return func(s *subject) (any, bool) {
		if value, ok := o(s); ok {
			return value, true
		}
		return nil, true
	}
}

func (s *subject) inPart(p *codec.Part, path []string, k kind) (any, bool) {
	if p.Raw == nil || !s.pay(stepsPerValue+int64(len(p.Text))) {
		return nil, len(path) == 0
	}
	// The bytes do not change during Match, and no part of this text is read after Match.
	text := unsafe.String(unsafe.SliceData(p.Text), len(p.Text))
	if len(path) == 0 {
		return s.whole(p, text, k), true
	}
	found := gjson.Parse(text)
	for i, name := range path {
		if found.Type != gjson.JSON || i > 0 && !s.pay(int64(len(found.Raw))) {
			return nil, false
		}
		found = found.Get(name)
	}
	return s.valueOf(found), found.Exists()
}

func (s *subject) whole(p *codec.Part, text string, k kind) any {
	parsed := gjson.Parse(text)
	isTyped := parsed.Type == gjson.String || k == anyKind && (parsed.Type != gjson.Number || p.Format != "")
	if isTyped && p.IsJSON() || k == numberKind && parsed.Type == gjson.Number && gjson.Valid(text) {
		return s.valueOf(parsed)
	}
	return text
}

// inHeaders uses the last header of a name, as Kafka's clients do.
func (s *subject) inHeaders(path, escaped []string, k kind) (any, bool) {
	headers := s.record.Headers
	for _, h := range headers {
		if !s.pay(stepsPerValue + int64(len(h.Key))) {
			return nil, false
		}
	}
	if len(path) == 0 {
		all := map[string]any{}
		for _, h := range headers {
			all[h.Key], _ = s.inPart(&codec.Part{Raw: h.Value, Text: h.Value}, nil, textKind)
		}
		return all, true
	}
	for i := len(headers) - 1; i >= 0; i-- {
		if h := headers[i]; h.Key == path[0] {
			return s.inPart(&codec.Part{Raw: h.Value, Text: h.Value}, escaped[1:], k)
		}
	}
	return nil, false
}

func (s *subject) inItem(path []string) (value any, ok bool) {
	value = s.item
	ok = s.pay(stepsPerValue * int64(1+len(path)))
	for _, name := range path {
		if !ok {
			break
		}
		members, _ := value.(map[string]any)
		items, _ := value.([]any)
		value, ok = members[name]
		if len(items) == 0 {
			continue
		}
		if i, err := strconv.Atoi(name); err == nil && 0 <= i && i < len(items) {
			value = items[i]
			ok = true
		}
	}
	return value, ok
}

// valueOf converts JSON to the library's types. Integers stay exact up to 64 bits. Each level of
// nesting pays for its bytes, which also limits the depth.
func (s *subject) valueOf(r gjson.Result) any {
	if !s.pay(4*stepsPerValue + int64(len(r.Raw))) {
		return nil
	}
	switch {
	case r.Type == gjson.Number && r.Num == float64(int32(r.Num)):
		return int(r.Num)
	case r.Type == gjson.Number && (r.Num >= 1<<31 || r.Num < -1<<31):
		if n, err := strconv.ParseInt(r.Raw, 10, 64); err == nil {
			return n
		}
	case r.IsArray():
		items := []any{}
		r.ForEach(func(_, item gjson.Result) bool {
			items = append(items, s.valueOf(item))
			return s.stepsLeft >= 0
		})
		return items
	case r.IsObject():
		members := map[string]any{}
		r.ForEach(func(name, member gjson.Result) bool {
			members[name.Str] = s.valueOf(member)
			return s.stepsLeft >= 0
		})
		return members
	}
	return r.Value()
}
