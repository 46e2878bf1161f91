package client

import (
	"context"
	"errors"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CheckProperties returns the error that [New] would return for a client's properties. It is for
// tools that may wait for long before they know an address.
func CheckProperties(props map[string]string) error {
	unused, err := NewProbe("unused.invalid:1", props) // A client connects only for a request.
	if err == nil {
		Close(unused)
	}
	return err
}

// ProbeMetadata makes one attempt to get the id and the brokers of a cluster.
func ProbeMetadata(ctx context.Context, bootstrap string, props map[string]string) (*kmsg.MetadataResponse, error) {
	probe, err := NewProbe(bootstrap, props, kgo.RequestRetries(0))
	if err != nil {
		return nil, err
	}
	defer Close(probe)
	defer EndWith(ctx, probe)()
	resp, err := request.Metadata(ctx, probe)
	return resp, WithoutAdvice(err)
}

// WithoutAdvice replaces an [UnreachableError] with its cause, for commands that do not have the
// options which that error names.
func WithoutAdvice(err error) error {
	if unreachable, ok := errors.AsType[*UnreachableError](err); ok {
		return unreachable.Last
	}
	return err
}
