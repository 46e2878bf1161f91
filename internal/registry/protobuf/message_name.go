package protobuf

import "gregor/internal/registry/schema"

// MessageName returns the full name of the message type that a record's message indexes select. s
// must be a result of [Parse].
func MessageName(s schema.Parsed, indexes []int) (string, error) {
	m, err := s.(*parsed).messageAt(indexes)
	if err != nil {
		return "", err
	}
	return m.String(), nil
}

// DecodedMessageName returns the full name of the message type as which Decode reads a record, or
// "" if there is none. It differs from [MessageName] only where the data decides; see
// [parsed.messageOf]. Encode takes that name, to write a record of the same type. mayAlsoBe names
// the other types that the record may have.
func DecodedMessageName(s schema.Parsed, indexes []int, data []byte) (name string, mayAlsoBe []string) {
	m, mayAlsoBe, err := s.(*parsed).messageOf(indexes, data)
	if err != nil {
		return "", mayAlsoBe
	}
	return m.String(), mayAlsoBe
}
