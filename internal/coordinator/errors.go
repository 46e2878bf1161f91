package coordinator

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Code maps an error of this package to the Kafka error that a client receives. Errors other than
// ErrNotCoordinator and ErrLoading become COORDINATOR_NOT_AVAILABLE.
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
