package groups

import (
	"errors"
	"fmt"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// failure prints an error and chooses the exit code. As in Kafka's tools, the code is 0 if a broker
// returned the error, unless --output json or k.refusalFails is set. It is always 1 if the cluster
// is unreachable.
func (k kind) failure(io tool.IO, err error) error {
	prefix := "Executing " + k.name + " group command failed due to "
	var usage *tool.UsageError
	var exit *tool.ExitError
	var answered *groupError
	var plain *answeredError
	var missing *missingPartition
	switch {
	case err == nil, errors.As(err, &usage), errors.As(err, &exit):
		return err
	case errors.As(err, &answered), errors.As(err, &plain), errors.As(err, &missing):
		printGroupError(io, prefix+err.Error())
		if io.JSONOnly || k.refusalFails {
			return tool.Exit(1)
		}
		return nil
	}
	printGroupError(io, prefix+tool.Explain(err))
	return tool.Exit(1)
}

func printGroupError(io tool.IO, message string) { fmt.Fprintln(io.Failures(), "\nError: "+message) }

// answeredError is a broker's error, reduced to the message to print.
type answeredError struct{ message string }

func (e *answeredError) Error() string { return e.message }

// groupError is the error code and message that a broker returned for a group.
type groupError struct {
	err     error
	message string
}

func (e *groupError) Error() string {
	if e.message != "" {
		return tool.JavaError(e.err, &e.message)
	}
	return tool.JavaError(e.err, nil)
}

func (e *groupError) Unwrap() error { return e.err }

// refusal converts a response's error code and message to an error. It returns nil for code 0.
func refusal(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil {
		return nil
	}
	return &groupError{err, tool.KafkaMessage(err, message)}
}

func notAltered(partitions []ident.TopicPartition) string {
	return "Failed altering group offsets for the following partitions: [" + tool.Join(partitions, ", ") + "]"
}
