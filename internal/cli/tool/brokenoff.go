package tool

import (
	"errors"
	"net"
	"strings"

	"gregor/internal/base/neterr"
)

// BrokenOff is what a user reads about an error for which IsBrokenOff holds.
const BrokenOff = "The connection ended without an answer. The server has stopped or hangs, " +
	"or its listener requires TLS or SASL: check security.protocol in the --command-config file."

// IsBrokenOff reports whether a connection ended under a request, which did not see that as the end of the stream.
//
// What a request sees is a matter of timing. It gets io.EOF only if it was the first in line, and the server had read all that
// was sent. If anything was unread, the server's system resets the connection. And the client library tells the requests behind
// the first only that the connection has died, in an error that it does not export. It tells them the same when it has
// given up on a silent server.
func IsBrokenOff(err error) bool {
	if _, onSocket := errors.AsType[*net.OpError](err); onSocket {
		return neterr.IsReset(err)
	}
	return strings.Contains(err.Error(), "the broker connection has died")
}
