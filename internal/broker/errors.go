package broker

import (
	"gregor/internal/broker/response"
	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kerr"
)

// refused is a Kafka error with a custom message for the client.
type refused struct {
	kafka *kerr.Error
	text  string
}

func (r refused) Error() string { return r.text }
func (r refused) Unwrap() error { return r.kafka }

// errorCode maps err to a Kafka error code. It returns 0 for nil, and UNKNOWN_SERVER_ERROR if no
// code corresponds to err.
func errorCode(err error) int16 {
	code, _ := errorOf(err)
	return code
}

// errorOf is like errorCode, but also returns the message for the client, or nil if there is none.
func errorOf(err error) (code int16, message *string) {
	if err == nil {
		return 0, nil
	}
	kafka, withText := response.KafkaError(err)
	if !withText {
		return kafka.Code, nil
	}
	text := controller.ClipText(err.Error())
	if text == kafka.Error() {
		return kafka.Code, nil
	}
	return kafka.Code, &text
}

// errorCode maps err to a Kafka error code. It logs an unexpected error, because the client sees
// only UNKNOWN_SERVER_ERROR.
func (b *Broker) errorCode(what string, err error) int16 {
	code := errorCode(err)
	if code == kerr.UnknownServerError.Code {
		b.log.Error("request failed", "request", what, "error", err.Error())
	}
	return code
}
