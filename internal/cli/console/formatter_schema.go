package console

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"gregor/internal/coordinator/recordjson"

	"github.com/twmb/franz-go/pkg/kgo"
)

// schemaFormatter prints records of an internal topic as JSON objects, in Kafka's format. The slice
// names the record types to print, and other records are skipped. A name X stands for the schemas
// XKey and XValue in package recordjson.
type schemaFormatter []string

func (f schemaFormatter) Write(w io.Writer, r *kgo.Record) error {
	schemas := recordjson.Records()
	i := slices.IndexFunc(f, func(name string) bool { return schemas[name+"Key"].ID == recordType(r) })
	if i < 0 {
		return nil
	}
	key, err := recordjson.RecordJSON(schemas[f[i]+"Key"].Versions[0], r.Key[2:], nil)
	if err != nil {
		return fmt.Errorf("%s-%d offset %d: the key cannot be read: %w", r.Topic, r.Partition, r.Offset, err)
	}
	return writeCoordinator(w, r, json.RawMessage(key), func(version int16) (any, error) {
		s := schemas[f[i]+"Value"].Versions[version]
		if s == nil {
			return "unknown", nil
		}
		value, err := recordjson.RecordJSON(s, r.Value[2:], nil)
		return json.RawMessage(value), err
	})
}
