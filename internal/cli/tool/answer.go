package tool

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// BrokerError is an error code from a broker's response, with the broker's optional message.
type BrokerError struct {
	Code    error
	Message *string
}

func (e *BrokerError) Error() string { return KafkaMessage(e.Code, e.Message) }

func (e *BrokerError) Unwrap() error { return e.Code }

// Answer converts the error code and message of a response to a *BrokerError. It returns nil for
// code 0.
func Answer(code int16, message *string) error {
	if err := kerr.ErrorForCode(code); err != nil {
		return &BrokerError{err, message}
	}
	return nil
}

// KafkaMessage returns the text that Kafka's tools print for a broker error: the broker's message
// if there is any, and otherwise the description of the error code.
func KafkaMessage(err error, message *string) string {
	if message != nil && *message != "" {
		return *message
	}
	if ke, ok := errors.AsType[*kerr.Error](err); ok {
		// franz-go describes authorization errors as in "Not authorized to access topics: [Topic
		// authorization failed.]". Kafka's tools print only the part in brackets.
		if _, inner, ok := strings.Cut(ke.Description, ": ["); ok {
			return strings.TrimSuffix(inner, "]")
		}
		return strings.TrimSpace(ke.Description)
	}
	return err.Error()
}

// TooOld reports whether err means that the broker does not support the request or its version.
func TooOld(err error) bool {
	return errors.Is(err, kerr.UnsupportedVersion) || strings.Contains(err.Error(), "broker is too old") ||
		strings.Contains(err.Error(), "unknown request key")
}

// RequestTimeoutMs is the timeout that tools set in requests that the controller handles.
const RequestTimeoutMs = 30_000

func IsBrokerAnswer(err error) bool {
	var code *kerr.Error
	return errors.As(err, &code)
}
