package coordinator

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Code returns Kafka's error code for an error of this package.
func Code(err error) *kerr.Error {
	switch {
	case errors.Is(err, ErrNotCoordinator):
		return kerr.NotCoordinator
	case errors.Is(err, ErrLoading):
		return kerr.CoordinatorLoadInProgress
	}
	return kerr.CoordinatorNotAvailable
}

// IsRefused reports whether err is or wraps a [Refused].
func IsRefused(err error) bool {
	_, ok := errors.AsType[Refused](err)
	return ok
}
