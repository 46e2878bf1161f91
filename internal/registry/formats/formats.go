// Package formats dispatches to the parser for Avro, JSON Schema or Protobuf, and enforces the size
// limits of package schema.
package formats

import (
	"errors"
	"fmt"
	"strings"

	"gregor/internal/registry/avro"
	"gregor/internal/registry/jsonschema"
	"gregor/internal/registry/protobuf"
	"gregor/internal/registry/schema"
)

// Parse parses a schema of type t. If the schema exceeds a size limit, the error wraps
// schema.ErrTooLarge. schema.MaxBytes does not apply if source.Stored is set, because another
// registry may have accepted a larger text.
func Parse(t schema.Type, source schema.Source) (schema.Parsed, error) {
	if err := checkSizes(source); err != nil {
		return nil, err
	}
	parsed, err := parse(t, source)
	if err != nil {
		return nil, err
	}
	if !source.Stored && len(parsed.Text()) > schema.MaxBytes {
		return nil, tooLarge(len(parsed.Text()), "bytes in the form that is stored", schema.MaxBytes)
	}
	return parsed, nil
}

func parse(t schema.Type, source schema.Source) (schema.Parsed, error) {
	switch t {
	case schema.Avro:
		return avro.Parse(source)
	case schema.JSON:
		return jsonschema.Parse(source)
	case schema.Protobuf:
		return protobuf.Parse(source)
	}
	return nil, fmt.Errorf("the schema type %.40q is unknown; use %s, %s or %s", t, schema.Avro, schema.JSON, schema.Protobuf)
}

func checkSizes(source schema.Source) error {
	totalBytes := len(source.Text)
	for _, imported := range source.Imports {
		totalBytes += len(imported.Text)
	}
	switch {
	case len(source.Imports) > schema.MaxImports:
		return tooLarge(len(source.Imports), "direct and indirect references", schema.MaxImports)
	case totalBytes > schema.MaxTotalBytes:
		return tooLarge(totalBytes, "bytes together with its references", schema.MaxTotalBytes)
	case !source.Stored && strings.TrimSpace(source.Text) == "":
		// Only a new schema must be non-empty. A stored one is empty if it was a Protobuf file with
		// nothing but comments.
		return errors.New("the schema is empty")
	}
	return nil
}

func tooLarge(count int, unit string, limit int) error {
	return fmt.Errorf("%w: it has %d %s, and the limit is %d", schema.ErrTooLarge, count, unit, limit)
}
