package tasks

import (
	"errors"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/owner"
)

// transientPeriod is how long transient failures go unreported. It exceeds the time that the
// cluster needs to replace a killed broker.
const transientPeriod = 30 * time.Second

// clusterError is a failure of the catalog, the controllers or the leadership, and not of the store
// or the disk.
type clusterError struct{ error }

func (e clusterError) Unwrap() error { return e.error }

// ofCluster marks an error, which may be nil, as a clusterError.
func ofCluster(err error) error {
	if err == nil {
		return nil
	}
	return clusterError{err}
}

// isTransient reports whether a step's failure is expected to end soon, and is therefore not yet
// logged or counted. Every broker restart and topic deletion causes such failures.
func isTransient(jobs *pool[tiered.Partition], id tiered.Partition, err error) bool {
	isOrdinary := errors.As(err, &clusterError{}) || errors.Is(err, log.ErrClosed) ||
		errors.Is(err, owner.ErrNotYet) || errors.Is(err, owner.ErrClusterUnknown)
	return isOrdinary && jobs.failingFor(id) < transientPeriod || errors.Is(err, owner.ErrWaiting)
}
