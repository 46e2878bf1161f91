package tool

import (
	"errors"
	"net"
	"strings"

	"gregor/internal/base/neterr"
)

// BrokenOff is the message that a tool prints if its connection is lost during a request.
const BrokenOff = "The connection ended without an answer. The server has stopped or hangs, " +
	"or its listener requires TLS or SASL: check security.protocol in the --command-config file."

// IsBrokenOff reports whether err means that the connection was lost during a request. It
// recognizes a connection reset, and franz-go's unexported error for a dead or unresponsive
// connection. Depending on timing, a lost connection can also yield io.EOF, which the caller must
// check itself.
func IsBrokenOff(err error) bool {
	if _, onSocket := errors.AsType[*net.OpError](err); onSocket {
		return neterr.IsReset(err)
	}
	return strings.Contains(err.Error(), "the broker connection has died")
}
