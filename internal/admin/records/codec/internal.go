package codec

import (
	"fmt"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/tiered/catalog"
)

// internal decodes a record of an internal topic. Key and value are decoded together, because the
// key determines the value's type.
func (d *Decoder) internal(r record.Record) (key, value Part) {
	if d.topic == ident.RemoteLogTopic {
		decoded, err := catalog.Decode(r.Value)
		if err != nil {
			return Part{}, Part{Err: err}
		}
		return Part{}, Part{Text: []byte(decoded.String()), Used: "remote log metadata"}
	}
	decoded, err := d.types.Decode(r.Key, r.Value)
	if err != nil {
		return Part{Err: err}, Part{Err: err}
	}
	name := d.types[decoded.Type]
	return Part{Text: []byte(decoded.Key), Used: name}, Part{Text: []byte(decoded.Value), Used: fmt.Sprint("version ", decoded.Version)}
}
