package protobuf

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/words"
)

// recordFile returns the .proto file in which to look up the message type of a Kafka record. That
// is the schema's own file, unless the schema consists of a single public import. Then it is the
// imported file.
func (p *parsed) recordFile() *file {
	f := p.file
	if len(f.publicImports) == 1 && len(f.imports)+len(f.messages)+len(f.enums)+len(f.extends)+len(f.services) == 0 {
		if imported := p.symbols.imported(f.publicImports[0]); imported != nil {
			return imported
		}
	}
	return f
}

// messageAt returns the Protobuf message type that the message indexes in a Kafka record select.
// For example, [1, 0] selects the first nested message of the second top-level message in the
// stored schema text.
func (p *parsed) messageAt(indexes []int) (*message, error) {
	if len(indexes) == 0 {
		indexes = []int{0}
	}
	m := itemAt(p.recordFile().messages, indexes[0])
	for _, index := range indexes[1:] {
		if m != nil {
			m = m.nestedAt(index)
		}
	}
	if m == nil {
		return nil, fmt.Errorf("the schema has no message at the indexes %s", words.Some(indexes, 10))
	}
	return m, nil
}

func itemAt(messages []*message, index int) *message {
	if index < 0 || index >= len(messages) {
		return nil
	}
	return messages[index]
}

// nestedAt returns the nested message at index, or nil. Some serializers count the entry types that
// are generated for map fields, and others do not. nestedAt accepts both numberings where the
// result is unambiguous.
func (m *message) nestedAt(index int) *message {
	nested := itemAt(m.messages, index)
	switch {
	case nested != nil && nested.isMapEntry:
		// The index points to the entry type that was generated for a map field. A Kafka record
		// never has that type, so the serializer must have skipped map entry types when it numbered
		// the messages. Look up the index again without them.
		return itemAt(slices.DeleteFunc(slices.Clone(m.messages), func(n *message) bool { return n.isMapEntry }), index)
	case nested != nil || index < 0:
		return nested
	}
	// The index is beyond the declared messages. So the serializer must also have counted the types
	// that a Protobuf compiler generates for maps and groups, whose positions are unknown.
	//
	// Subtract all generated types to get the first declared message that the index could mean. It
	// could also mean any later one. So return a message only if this first candidate is the last
	// declared message.
	earliest := index - m.layout().generatedTypes
	if last := len(m.messages) - 1; max(earliest, 0) == last {
		return m.messages[last]
	}
	return nil
}

// messageOf is like messageAt, but lets the data decide if the indexes are ambiguous. Python's
// serializer counts generated types and Java's does not, and a text with map<K, V> does not say
// where these types were. Another message than that of messageAt is chosen only if the data does
// not fit that one, and fits exactly one of the others.
//
// If several messages fit, nothing in the record or the schema tells which one was written. Then m
// is the one that Java's deserializer reads, and others has the names of the rest. If there are too
// many to try, others has one name such as "Event.*", which stands for the types nested in Event.
// If Java's deserializer finds no message, others comes with the error.
func (p *parsed) messageOf(indexes []int, data []byte) (m *message, others []string, err error) {
	m, err = p.messageAt(indexes)
	if len(indexes) < 2 {
		return m, nil, err
	}
	outermost := itemAt(p.recordFile().messages, indexes[0])
	if outermost == nil {
		return nil, nil, err
	}
	candidates, ok := outermost.candidatesAt(indexes[1:])
	if !ok {
		return m, []string{outermost.String() + ".*"}, err
	}
	candidates = slices.DeleteFunc(candidates, func(c *message) bool { return c == m || c.isMapEntry || !c.fits(data) })
	if len(candidates) == 1 && (err != nil || !m.fits(data)) {
		return candidates[0], nil, nil
	}
	return m, convert(candidates, (*message).String), err
}

// candidatesAt returns the messages inside m that the indexes can mean if they count generated
// types. ok is false if there are too many to try.
func (m *message) candidatesAt(indexes []int) (candidates []*message, ok bool) {
	const maxCandidates = 32
	candidates = []*message{m}
	for _, index := range indexes {
		var nested []*message
		for _, m := range candidates {
			if first := max(0, index-m.layout().generatedTypes); index >= 0 && first < len(m.messages) {
				last := min(index, len(m.messages)-1, first+maxCandidates)
				nested = append(nested, m.messages[first:last+1]...)
			}
		}
		if len(nested) > maxCandidates {
			return nil, false
		}
		candidates = nested
	}
	return candidates, true
}

// fits reports whether each field in data has a number and a wire type that m allows.
func (m *message) fits(data []byte) bool {
	for len(data) > 0 {
		number, wireType, _, size := consumeField(data)
		s := m.layout().byNumber[int(number)]
		mayBeExtension := s == nil && len(m.extensions) > 0
		if size < 0 || !s.accepts(wireType) && !mayBeExtension {
			return false
		}
		data = data[size:]
	}
	return true
}

// messageNamed returns a message type and its indexes. The name may omit the package, and ""
// selects the first message.
func (p *parsed) messageNamed(name string) (*message, []int, error) {
	f := p.recordFile()
	if len(f.messages) == 0 {
		return nil, nil, errors.New("the schema has no message, so no record can have it")
	}
	if name == "" {
		return f.messages[0], []int{0}, nil
	}
	for _, fullName := range []string{"." + strings.TrimPrefix(name, "."), f.fullName + "." + name} {
		if m, indexes := findMessage(f.messages, fullName); m != nil {
			return m, indexes, nil
		}
	}
	return nil, nil, fmt.Errorf("the schema has no message %s; it has %s", name, words.Some(f.messages, 10))
}

func findMessage(messages []*message, fullName string) (*message, []int) {
	for i, m := range messages {
		if m.fullName == fullName && !m.isMapEntry {
			return m, []int{i}
		}
		if nested, indexes := findMessage(m.messages, fullName); nested != nil {
			return nested, slices.Insert(indexes, 0, i)
		}
	}
	return nil, nil
}
