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

// SchemaType returns the type that the user has named, or else the one of the file's extension. An Avro record is known by its text,
// because people save it as .json too. Other schemas, such as {"type":"string"}, can be of either type.
func SchemaType(named, path, text string) (schema.Type, error) {
	if named != "" {
		t := schema.Type(strings.ToUpper(named))
		if !slices.Contains([]schema.Type{schema.Avro, schema.Protobuf, schema.JSON}, t) {
			return "", fmt.Errorf("%q is not a type of schemas", named)
		}
		return t, nil
	}
	var top struct{ Type, Schema string }
	_ = json.Unmarshal([]byte(text), &top) // whoever parses the schema says what is wrong with it
	switch extension := strings.ToLower(filepath.Ext(path)); {
	case top.Schema != "" && top.Type == "": // as a JSON Schema it would be valid, and accept everything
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
