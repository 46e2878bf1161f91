package wire

import (
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
)

// ErrShape means that the bytes of a message do not match its API and version.
var ErrShape = errors.New("malformed message")

//go:embed requests.txt
var requestShapes string

// Shapes validates encoded requests, or encoded responses, before they are decoded. The decoders of
// kmsg trust the lengths and counts in their input, so a forged message could make them use
// excessive memory or time. [Shapes.Check] detects such a message without allocating.
//
// The layout of each message version is parsed from an embedded table on first use.
type Shapes struct {
	mu    sync.Mutex
	apis  map[int16]*apiShapes
	ready sync.Map // ready caches the parsed *shape for each key<<16|version.
}

// apiShapes contains the unparsed message layouts of one API, from requests.txt or responses.txt.
type apiShapes struct {
	min, max int16
	lines    []versionLine // lines is sorted by version.
}

type versionLine struct {
	version int16
	text    string
}

// NewShapes returns a validator for the layouts of all requests.
func NewShapes() *Shapes { return readShapes(requestShapes) }

//go:embed responses.txt
var responseShapes string

// ResponseShapes returns a validator for the layouts of all responses, for connections to other
// nodes. The whole process shares one instance.
var ResponseShapes = sync.OnceValue(func() *Shapes { return readShapes(responseShapes) })

func readShapes(text string) *Shapes {
	s := &Shapes{apis: make(map[int16]*apiShapes)}
	var api *apiShapes
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if line[0] == 'v' {
			version, text, _ := strings.Cut(line[1:], " ")
			api.lines = append(api.lines, versionLine{number(version), text})
			continue
		}
		f := strings.Fields(line) // key, name, min-max
		lowest, highest, _ := strings.Cut(f[2], "-")
		api = &apiShapes{min: number(lowest), max: number(highest)}
		s.apis[number(f[0])] = api
	}
	return s
}

// number parses a number in requests.txt or responses.txt. It panics on invalid input, which a test
// of these embedded files rules out.
func number(s string) int16 {
	n, err := strconv.ParseInt(s, 10, 16)
	if err != nil {
		panic("wire: table of shapes: " + err.Error())
	}
	return int16(n)
}

// Check checks whether body is a message of this key and version. It returns how much memory the
// decoded form needs besides the body. Like Kafka, it ignores bytes after the message.
func (s *Shapes) Check(key, version int16, body []byte) (decodedBytes int, err error) {
	decodedBytes, _, err = s.CheckText(key, version, body)
	return decodedBytes, err
}

// CheckText is like Check, and also reports whether a string is not UTF-8. Only then does a request
// need [ReplaceMalformed].
func (s *Shapes) CheckText(key, version int16, body []byte) (decodedBytes int, isMalformed bool, err error) {
	sh, err := s.shape(key, version)
	if err != nil {
		return 0, false, err
	}
	c := cursor{b: body}
	c.walk(sh)
	if c.err != nil {
		return 0, false, fmt.Errorf("%w: key %d version %d at byte %d: %w", ErrShape, key, version, len(body)-len(c.b), c.err)
	}
	return c.memory, c.isMalformed, nil
}

func (s *Shapes) shape(key, version int16) (*shape, error) {
	id := int32(key)<<16 | int32(uint16(version))
	if sh, ok := s.ready.Load(id); ok {
		return sh.(*shape), nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	api := s.apis[key]
	if api == nil || version < api.min || version > api.max {
		return nil, fmt.Errorf("%w: key %d version %d is unknown", ErrShape, key, version)
	}
	var p shapeParser
	for _, l := range api.lines {
		if l.version <= version {
			p.s = l.text
		}
	}
	sh := p.structure()
	if p.s != "" {
		panic("wire: table of shapes: cannot read " + p.s)
	}
	s.ready.Store(id, sh)
	return sh, nil
}

type shapeKind uint8

const (
	shapeFixed   shapeKind = iota // a fixed number of bytes
	shapeString                   // an int16 or compact length, and that many bytes
	shapeBytes                    // an int32 or compact length, and that many bytes
	shapeArray                    // an int32 or compact count, and that many elements
	shapeStruct                   // a sequence of fields
	shapeTags                     // a count, and the tag, size and value of each field
	shapeRecords                  // record batches, encoded like shapeBytes
)

type shape struct {
	kind     shapeKind
	compact  bool
	nullable bool
	size     int // size is the number of bytes of a shapeFixed.
	minSize  int // minSize is the smallest possible encoded size.
	memory   int // memory is the size of the decoded value, excluding data behind pointers.
	elem     *shape
	fields   []*shape
	tags     map[uint32]*shape
}

// shapeParser is a recursive descent parser for the message layouts in requests.txt and
// responses.txt. It trusts its input, because these files are embedded in the program.
type shapeParser struct{ s string }

func (p *shapeParser) take(prefix string) bool {
	rest, ok := strings.CutPrefix(p.s, prefix)
	if ok {
		p.s = rest
	}
	return ok
}

func (p *shapeParser) word() string {
	n := strings.IndexAny(p.s, " ,:{}[]()")
	if n < 0 {
		n = len(p.s)
	}
	w := p.s[:n]
	p.s = p.s[n:]
	return w
}

// structure parses the layout of a struct: a list of fields in braces. Each field is a name and a
// type, except that tagged fields are grouped in "tags(...)".
func (p *shapeParser) structure() *shape {
	sh := &shape{kind: shapeStruct}
	p.take("{")
	for !p.take("}") {
		var f *shape
		if p.take("tags(") {
			f = p.taggedFields()
		} else {
			p.word()
			p.take(" ")
			f = p.typ()
		}
		sh.fields = append(sh.fields, f)
		sh.minSize += f.minSize
		sh.memory += f.memory
		p.take(", ")
	}
	return sh
}

func (p *shapeParser) taggedFields() *shape {
	sh := &shape{kind: shapeTags, minSize: 1, memory: 8}
	for !p.take(")") {
		n, _ := strconv.ParseUint(p.word(), 10, 32)
		p.take(": ")
		p.word()
		p.take(" ")
		if sh.tags == nil {
			sh.tags = make(map[uint32]*shape)
		}
		f := p.typ()
		sh.tags[uint32(n)] = f
		sh.memory += f.memory
		p.take(", ")
	}
	return sh
}

func (p *shapeParser) typ() *shape {
	nullable := p.take("nullable ")
	var sh *shape
	switch {
	case strings.HasPrefix(p.s, "{"):
		sh = p.structure()
		if nullable {
			sh.minSize = 1
			sh.memory = 8
		}
	case p.take("compact["):
		sh = &shape{kind: shapeArray, compact: true, minSize: 1, memory: 24, elem: p.typ()}
		p.take("]")
	case p.take("["):
		sh = &shape{kind: shapeArray, minSize: 4, memory: 24, elem: p.typ()}
		p.take("]")
	default:
		sh = scalar(p.word())
	}
	sh.nullable = sh.nullable || nullable
	return sh
}

func scalar(name string) *shape {
	switch name {
	case "boolean", "int8":
		return &shape{kind: shapeFixed, size: 1, minSize: 1, memory: 4}
	case "int16", "uint16":
		return &shape{kind: shapeFixed, size: 2, minSize: 2, memory: 4}
	case "int32":
		return &shape{kind: shapeFixed, size: 4, minSize: 4, memory: 4}
	case "int64", "float64":
		return &shape{kind: shapeFixed, size: 8, minSize: 8, memory: 8}
	case "uuid":
		return &shape{kind: shapeFixed, size: 16, minSize: 16, memory: 16}
	}
	sh := &shape{minSize: 1}
	base, compact := strings.CutPrefix(name, "compact_")
	base, nullable := strings.CutPrefix(base, "nullable_")
	sh.compact, sh.nullable = compact, nullable
	switch base {
	case "string":
		sh.kind, sh.memory = shapeString, 16
		if !compact {
			sh.minSize = 2
		}
	case "bytes":
		sh.kind, sh.memory = shapeBytes, 24
	case "records":
		sh.kind, sh.memory = shapeRecords, 24
	default:
		panic("wire: table of shapes: unknown type " + name)
	}
	if !compact && sh.kind != shapeString {
		sh.minSize = 4
	}
	return sh
}
