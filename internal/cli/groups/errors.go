package groups

import (
	"errors"
	"fmt"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// finish prints the error that has ended an action, and chooses the exit code.
func (c *groupsClient) finish(k kind, err error) error {
	prefix := "Executing " + k.name + " group command failed due to "
	switch {
	case err == nil:
	case !tool.NeedsMessage(err):
		return err
	case errors.As(err, new(*groupError)), errors.As(err, new(*answeredError)), errors.As(err, new(*missingPartition)):
		c.fail(prefix + err.Error())
	default:
		c.fail(prefix + tool.Explain(err))
	}
	return tool.FailIf(c.failed)
}

// fail prints an error after which the action goes on, but the tool exits with 1.
func (c *groupsClient) fail(message string) {
	printGroupError(c.io, message)
	c.failed = true
}

// noteDeletion makes the tool exit with 1 after a deletion has failed, unless there was nothing to
// delete.
func (c *groupsClient) noteDeletion(err error) {
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		c.failed = true
	}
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
