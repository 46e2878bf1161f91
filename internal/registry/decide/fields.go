package decide

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"gregor/internal/base/properties"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

// reservedProperty is the metadata property with a comma-separated list of names that no top-level
// field may have.
const reservedProperty = "confluent:reserved"

// checkFields implements the config validateFields: no top-level field may begin with $$ or have a
// reserved name, and the names that the latest version reserves must stay reserved. latest may be
// nil.
func checkFields(o opened, latest *subjects.Version) (messages []string, err error) {
	fields, err := topLevelFields(o)
	if err != nil {
		return nil, err
	}
	reserved := reservedNames(o.Metadata)
	for _, name := range fields {
		if strings.HasPrefix(name, "$$") {
			return nil, fmt.Errorf("the field %q begins with $$, which validateFields forbids", name)
		}
		if reserved[name] {
			messages = append(messages, fmt.Sprintf("The new schema has the field '%s', which is listed in %s.", name, reservedProperty))
		}
	}
	if latest != nil {
		for _, name := range slices.Sorted(maps.Keys(reservedNames(latest.Metadata))) {
			if !reserved[name] {
				messages = append(messages, fmt.Sprintf("The new schema no longer lists the field '%s' in %s.", name, reservedProperty))
			}
		}
	}
	return messages[:min(len(messages), schema.MaxMessages)], nil
}

func reservedNames(m *subjects.Metadata) map[string]bool {
	list, _ := m.Property(reservedProperty)
	names := map[string]bool{}
	for _, name := range properties.List(list) {
		names[name] = true
	}
	return names
}

func topLevelFields(o opened) ([]string, error) {
	switch {
	case o.Type == schema.Protobuf:
		return protobufFields(o)
	case !strings.HasPrefix(o.Text, "{"):
		return nil, nil
	case o.Type == schema.Avro:
		return avroFields(o.Text)
	}
	var object struct {
		Properties map[string]jsontext.Value `json:"properties"`
	}
	err := json.Unmarshal([]byte(o.Text), &object)
	return slices.Sorted(maps.Keys(object.Properties)), err
}

func avroFields(text string) (names []string, err error) {
	var record struct {
		Fields []struct {
			Name string `json:"name"`
		} `json:"fields"`
	}
	err = json.Unmarshal([]byte(text), &record)
	for _, field := range record.Fields {
		names = append(names, field.Name)
	}
	return names, err
}

func protobufFields(o opened) (names []string, err error) {
	text, err := o.parsed.Formatted("serialized")
	if err != nil {
		return nil, err
	}
	const messagesOfFile, fieldsOfMessage, nameOfField = 4, 2, 1
	file, err := base64.StdEncoding.DecodeString(text)
	return stringsAt(file, messagesOfFile, fieldsOfMessage, nameOfField), err
}

// stringsAt returns the strings at a path of field numbers in a serialized Protobuf message. It
// avoids importing descriptorpb, whose initialization would slow the start of every broker.
func stringsAt(message []byte, path ...protowire.Number) (found []string) {
	if len(path) == 0 {
		return []string{string(message)}
	}
	for {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return found
		}
		if number == path[0] {
			value, _ := protowire.ConsumeBytes(message[protowire.SizeTag(number):])
			found = append(found, stringsAt(value, path[1:]...)...)
		}
		message = message[size:]
	}
}
