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

// clusterError marks a failure in the Kafka cluster, as opposed to the remote store or the disk.
// Examples are a leader change, unreachable controllers, and an unavailable __remote_log_metadata.
type clusterError struct{ error }

func (e clusterError) Unwrap() error { return e.error }

// ofCluster marks an error, which may be nil, as a clusterError.
func ofCluster(err error) error {
	if err == nil {
		return nil
	}
	return clusterError{err}
}

// isTransient reports whether err, from a tiering task of a partition, is expected to go away soon.
// Such errors are not logged or counted, because every broker restart and topic deletion causes
// them.
func isTransient(jobs *pool[tiered.Partition], id tiered.Partition, err error) bool {
	isOrdinary := errors.As(err, &clusterError{}) || errors.Is(err, log.ErrClosed) ||
		errors.Is(err, owner.ErrNotYet) || errors.Is(err, owner.ErrClusterUnknown)
	return isOrdinary && jobs.failingFor(id) < transientPeriod || errors.Is(err, owner.ErrWaiting)
}
