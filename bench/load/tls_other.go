//go:build !linux

package load

import (
	"context"
	"crypto/tls"
)

// DialTLS is for Linux: see tls_linux.go.
func DialTLS(*tls.Config) Dialer {
	return func(context.Context, string) (Descriptor, error) { return nil, ErrOtherSystem }
}

type tlsSocket struct{}
