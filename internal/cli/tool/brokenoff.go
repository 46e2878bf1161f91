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

// IsBrokenOff reports whether a connection was lost during a request, with an error other than
// io.EOF.
//
// Which error a request gets depends on timing. It gets io.EOF only if it was the oldest pending
// request, and the server had read everything. If any data was unread, the server's kernel resets
// the connection. Later pending requests get an unexported franz-go error that says the connection
// has died. franz-go returns the same error when it gives up on an unresponsive server.
func IsBrokenOff(err error) bool {
	if _, onSocket := errors.AsType[*net.OpError](err); onSocket {
		return neterr.IsReset(err)
	}
	return strings.Contains(err.Error(), "the broker connection has died")
}
