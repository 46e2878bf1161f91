package groups

import (
	"errors"
	"fmt"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// failure prints an error as Kafka's tools print it. Most of them end with exit code 0 if a broker answered with it. A
// cluster that cannot be reached is exit code 1, and so is a result that is missing where JSON was asked for.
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

// answeredError is a broker's answer in its own words.
type answeredError struct{ message string }

func (e *answeredError) Error() string { return e.message }

// groupError is what a broker answered about a group.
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

// refusal is the error in a response; nil for code 0.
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
