// Command gen generates Go types and codecs from a file records.txt, which describes the records of
// the metadata log or of a coordinator.
package main

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"go/format"
	"os"
	"strconv"
	"strings"
)

// kind describes a record type, or a struct type nested in a record.
type kind struct {
	doc        string // doc is the comment of a structure, without the leading name.
	name       string
	private    bool // private marks a structure that is used only by private fields.
	isStruct   bool
	typeID     int
	maxVersion int
	fields     []field
}

type field struct {
	doc       string // doc is the comment of the field, without the leading name.
	json, typ string // json and typ are the field's name and type in records.txt.
	since     int
	tag       int // tag is -1 if the field is not tagged.
	null      bool
	private   bool   // private fields are omitted from the JSON.
	key       bool   // key marks a part of the key of a coordinator's record.
	def       string // def is the default as a Go expression, or "" for the zero value.
}

func main() {
	facts := flag.String("facts", "records.txt", "file of facts")
	out := flag.String("out", "records_gen.go", "Go file to write")
	flag.Parse()
	if err := run(*facts, *out); err != nil {
		fmt.Fprintln(os.Stderr, "gen:", err)
		os.Exit(1)
	}
}

func run(facts, out string) error {
	text, err := os.ReadFile(facts)
	if err != nil {
		return err
	}
	kinds, err := parse(text)
	if err != nil {
		return fmt.Errorf("%s: %w", facts, err)
	}
	source, err := format.Source(generate(kinds))
	if err != nil {
		return err
	}
	return os.WriteFile(out, source, 0o644)
}

func parse(text []byte) ([]kind, error) {
	var kinds []kind
	lines := bufio.NewScanner(bytes.NewReader(text))
	for n := 1; lines.Scan(); n++ {
		line, _, _ := strings.Cut(lines.Text(), "#")
		line, doc, _ := strings.Cut(line, " // ")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if line[0] != ' ' {
			k, err := parseKind(words)
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", n, err)
			}
			k.doc = doc
			kinds = append(kinds, k)
			continue
		}
		f, err := parseField(words)
		if err != nil || len(kinds) == 0 {
			return nil, fmt.Errorf("line %d: %v", n, err)
		}
		f.doc = doc
		last := &kinds[len(kinds)-1]
		last.fields = append(last.fields, f)
	}
	return kinds, lines.Err()
}

func parseKind(words []string) (kind, error) {
	k := kind{name: words[0]}
	for _, w := range words[1:] {
		key, value, _ := strings.Cut(w, "=")
		var err error
		switch key {
		case "struct":
			k.isStruct = true
		case "private":
			k.private = true
		case "type":
			k.typeID, err = strconv.Atoi(value)
		case "versions":
			_, last, _ := strings.Cut(value, "-")
			k.maxVersion, err = strconv.Atoi(last)
		default:
			err = fmt.Errorf("unknown word %q", w)
		}
		if err != nil {
			return k, err
		}
	}
	return k, nil
}

func parseField(words []string) (field, error) {
	if len(words) < 2 {
		return field{}, fmt.Errorf("a field needs a name and a type")
	}
	f := field{json: words[0], typ: words[1], tag: -1}
	for _, w := range words[2:] {
		key, value, _ := strings.Cut(w, "=")
		var err error
		switch key {
		case "since":
			f.since, err = strconv.Atoi(value)
		case "tag":
			f.tag, err = strconv.Atoi(value)
		case "key":
			f.key = true
		case "private":
			f.private = true
		case "null":
			f.null = true
		case "default":
			f.def = value
		default:
			err = fmt.Errorf("unknown option %q", w)
		}
		if err != nil {
			return f, err
		}
	}
	return f, nil
}
