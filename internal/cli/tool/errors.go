package tool

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"

	"gregor/internal/base/neterr"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	ErrHelp    = errors.New("help asked for")
	ErrVersion = errors.New("version asked for")
)

// UsageError reports an invalid command line. The tool prints the message and its usage, and exits
// with code 1.
type UsageError struct{ Message string }

func (e *UsageError) Error() string { return e.Message }

// Usagef makes a UsageError.
func Usagef(format string, args ...any) error {
	return &UsageError{Message: fmt.Sprintf(format, args...)}
}

// ExitError ends a tool with a certain exit code. Err is printed on standard error, unless it is
// nil.
type ExitError struct {
	Code int
	Err  error
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// Exit returns an error that makes the tool exit with the given code, without a message. The caller
// must already have printed the reason.
func Exit(code int) error { return &ExitError{Code: code} }

// FailIf returns Exit(1) if a tool has printed an error and gone on, and otherwise nil.
func FailIf(failed bool) error {
	if failed {
		return Exit(1)
	}
	return nil
}

// completeError is an error whose message already tells the user what is wrong and what to do.
// Explain prints the message alone, without the text of wrapping errors.
type completeError interface {
	error
	Complete()
}

// Explain formats an error for the user. For common connection and login failures it adds the
// likely cause and the remedy.
func Explain(err error) string {
	var op *net.OpError
	var dns *net.DNSError
	var complete completeError
	var closed *kgo.ErrFirstReadEOF
	var several *kadm.ShardErrors
	switch {
	case errors.As(err, &several) && len(several.Errs) > 0:
		return explainShards(several.Errs)
	case errors.As(err, &complete):
		return complete.Error()
	case errors.Is(err, kerr.IllegalSaslState):
		return "The listener does not support SASL, but security.protocol in the --command-config file asks for it. " +
			"Give --bootstrap-server the port of a listener with SASL, or set security.protocol to PLAINTEXT (SSL with TLS)."
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return "The listener does not have the SASL mechanism that sasl.mechanism in the --command-config file names. " +
			"Use one of the broker's sasl.enabled.mechanisms: " + err.Error()
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		said := strings.TrimSuffix(strings.ReplaceAll(err.Error(), ".: ", ": "), ".")
		return said + ". Check sasl.mechanism and sasl.jaas.config in the --command-config file."
	case errors.As(err, &closed) && strings.Contains(err.Error(), "is TLS missing"):
		return "The broker closed the connection at the first request. Probably the listener uses TLS, but security.protocol does not.\n" +
			"Set security.protocol to SSL, or to SASL_SSL with a login, in the --command-config file.\n" +
			"Check that --bootstrap-server names a broker's port for clients (usually 9092), not a controller's or ZooKeeper's (2181)."
	case errors.As(err, &closed), errors.Is(err, io.EOF), strings.Contains(err.Error(), "invalid large response size"):
		return "The server answered with another protocol, or closed the connection: " + err.Error() + "\n" +
			"Check that --bootstrap-server names a broker's port for clients (usually 9092), not a controller's or ZooKeeper's (2181).\n" +
			"Check that security.protocol in the --command-config file matches the listener: a PLAINTEXT listener closes the connection of a client with SASL or TLS."
	case IsBrokenOff(err):
		return BrokenOff + "\nThe error was: " + err.Error()
	case errors.Is(err, kerr.MismatchedEndpointType) && !strings.Contains(err.Error(), "--bootstrap-controller"):
		return "--bootstrap-server names a controller's listener: " + err.Error() +
			". Give a broker's address, or use --bootstrap-controller."
	case errors.Is(err, context.Canceled):
		return strings.ReplaceAll(err.Error(), context.Canceled.Error(), "interrupted")
	case errors.Is(err, kgo.ErrClientClosed): // A tool aborts pending requests by closing its client.
		return "The brokers had not answered when the tool timed out or was interrupted."
	case errors.Is(err, context.DeadlineExceeded):
		return "Timed out: " + err.Error() +
			". If the cluster is only slow, a longer default.api.timeout.ms in the --command-config file helps."
	case errors.As(err, &dns):
		return fmt.Sprintf(
			"No address is known for host %q. Correct --bootstrap-server, or the broker's advertised.listeners if it names this host.",
			dns.Name)
	case errors.As(err, &op) && neterr.IsRefused(err):
		return fmt.Sprintf(
			"Nothing listens on %s. Start the broker, or correct --bootstrap-server (or the broker's advertised.listeners if it names this address).",
			op.Addr)
	case errors.As(err, &op) && op.Op == "read" && op.Timeout():
		return fmt.Sprintf(
			Advice(
				"%s did not answer in time. If it waits for the controllers, kafka-metadata-quorum.sh --bootstrap-controller ... describe --status shows whether they have a leader."),
			op.Addr)
	case IsBrokerAnswer(err):
		return err.Error()
	case errors.Is(err, os.ErrNotExist), errors.Is(err, os.ErrPermission):
		return "Error: " + err.Error()
	}
	return err.Error()
}

// explainShards explains the first failure of a request that was split across brokers, and counts
// the other failures.
func explainShards(failed []kadm.ShardError) string {
	text, broker := Explain(failed[0].Err), failed[0].Broker
	if broker.NodeID >= 0 && broker.Host != "" {
		text = fmt.Sprintf("Broker %d (%s:%d): %s", broker.NodeID, broker.Host, broker.Port, text)
	}
	if more := len(failed) - 1; more > 0 {
		text = fmt.Sprintf("%s (%d more part%s of the request failed too)", text, more, Plural(more))
	}
	return text
}

// NeedsMessage reports whether a tool should print err in its own words. That is not so for nil, a
// [UsageError] and an [ExitError], which the tool returns as they are.
func NeedsMessage(err error) bool {
	return err != nil && !errors.As(err, new(*UsageError)) && !errors.As(err, new(*ExitError))
}

// Failure prints err to the stream that Kafka's admin tools use for errors, and returns Exit(1). It
// just returns an error that needs no message.
func Failure(io IO, prefix string, err error) error {
	if !NeedsMessage(err) {
		return err
	}
	fmt.Fprintln(io.Failures(), prefix+Explain(err))
	return Exit(1)
}

// Interrupted is the exit code of a program that Ctrl-C ended.
const Interrupted = 130

// OrInterrupted returns err unchanged while ctx is live. Once ctx has ended, it returns an
// [ExitError] with the code Interrupted, even if err is nil.
func OrInterrupted(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return err
	}
	return &ExitError{Code: Interrupted, Err: err}
}

// Cause returns the innermost wrapped error, such as "connection refused" for a failed dial.
func Cause(err error) error {
	for {
		next := errors.Unwrap(err)
		if next == nil {
			return err
		}
		err = next
	}
}
