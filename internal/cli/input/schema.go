package input

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/registry/schema"
)

// SchemaType returns the schema type that the user has named, or else infers it from the file's
// extension. An Avro record, enum or fixed is also recognized by its content, because users often
// save Avro schemas as .json.
func SchemaType(named, path, text string) (schema.Type, error) {
	if named != "" {
		t := schema.Type(strings.ToUpper(named))
		if !slices.Contains([]schema.Type{schema.Avro, schema.Protobuf, schema.JSON}, t) {
			return "", fmt.Errorf("%q is not a type of schemas", named)
		}
		return t, nil
	}
	var top struct{ Type, Schema string }
	_ = json.Unmarshal([]byte(text), &top) // The schema's parser reports syntax errors later.
	switch extension := strings.ToLower(filepath.Ext(path)); {
	case top.Schema != "" && top.Type == "":
		// The user has probably passed the body of a REST request, {"schema": ...}. Refuse it,
		// because it would otherwise pass as a JSON Schema that accepts everything.
		return "", errors.New(`this looks like a request to a registry, which has the schema in its field "schema"`)
	case extension == ".avsc", slices.Contains([]string{"record", "enum", "fixed"}, top.Type):
		return schema.Avro, nil
	case extension == ".proto":
		return schema.Protobuf, nil
	case extension == ".json":
		return schema.JSON, nil
	}
	return "", errors.New("the type of the schema is not known")
}
