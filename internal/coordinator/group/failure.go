package group

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/records"
)

// failure is an error code with a message for the client. Messages match Apache Kafka's wherever
// Kafka has the same error.
type failure struct {
	err  *kerr.Error
	text *string
}

func fail(err *kerr.Error, format string, args ...any) *failure {
	text := fmt.Sprintf(format, args...)
	if len(text) > records.MaxKeyString { // Java clients refuse longer strings
		text = strings.ToValidUTF8(text[:records.MaxKeyString], "")
	}
	return &failure{err, &text}
}

func invalid(text string) *failure { return fail(kerr.InvalidRequest, "%s", text) }

// fields returns the error code and message to put into a response. A nil f means success.
func (f *failure) fields() (int16, *string) {
	if f == nil {
		return 0, nil
	}
	return f.err.Code, f.text
}
