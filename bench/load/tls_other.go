//go:build !linux

package load

import (
	"context"
	"crypto/tls"
)

// DialTLS is a stub. The load generator runs only on Linux.
func DialTLS(*tls.Config) Dialer {
	return func(context.Context, string) (Descriptor, error) { return nil, ErrOtherSystem }
}

type tlsSocket struct{}
