package controller

import (
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
)

// apiError is an error for the client: an error code of the protocol and a text. nil means success.
type apiError struct {
	code *kerr.Error
	text string
}

func (e *apiError) Error() string { return e.code.Message + ": " + e.text }

// refuse returns an API error with a formatted message.
func refuse(code *kerr.Error, format string, args ...any) *apiError {
	return &apiError{code, fmt.Sprintf(format, args...)}
}

// standardError returns an error with the standard text of the code.
func standardError(code *kerr.Error) *apiError { return &apiError{code, code.Description} }

// put stores e in the error code and message fields of a response. e may be nil.
func (e *apiError) put(code *int16, message **string) {
	if e == nil {
		*code, *message = 0, nil
		return
	}
	*code = e.code.Code
	if message != nil && e.text != "" {
		*message = new(ClipText(e.text))
	}
}

// maxText is the maximum length of a string in the protocol. Old versions store the length as
// int16, and clients refuse longer strings in new versions too. An error that quotes the request
// can easily be longer.
const maxText = 1<<15 - 1

// ClipText shortens a text that is too long for a response, without splitting a character.
func ClipText(text string) string {
	if len(text) <= maxText {
		return text
	}
	const end = "..."
	n := maxText - len(end)
	for n > 0 && !utf8.RuneStart(text[n]) {
		n--
	}
	return text[:n] + end
}

// errorCode returns the error code, or 0 for success.
func (e *apiError) errorCode() int16 {
	if e == nil {
		return 0
	}
	return e.code.Code
}

// errTooManyRecords is the answer to a request that would write more than maxRecordsPerRequest.
var errTooManyRecords = refuse(kerr.PolicyViolation, "Unable to perform excessively large batch operation.")

var errNotController = standardError(kerr.NotController)
