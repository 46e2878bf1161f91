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
