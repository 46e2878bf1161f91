package neterr

import (
	"errors"
	"net"
)

// TLSAlert returns the TLS alert that the peer has sent, or nil if err does not contain such an
// alert. crypto/tls exports no type for a received alert, but wraps it in a net.OpError.
func TLSAlert(err error) error {
	if remote, ok := errors.AsType[*net.OpError](err); ok && remote.Op == "remote error" {
		return remote.Err
	}
	return nil
}
