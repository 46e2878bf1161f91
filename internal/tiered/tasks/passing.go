package tasks

import (
	"errors"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/owner"
)

// passingPatience is longer than the cluster takes to replace a broker that was killed.
const passingPatience = 30 * time.Second

// clusterError is a failure of the catalog, the controllers or the leadership, and not of the store or the disk.
type clusterError struct{ error }

func (e clusterError) Unwrap() error { return e.error }

// ofCluster marks an error, which may be nil, as a clusterError.
func ofCluster(err error) error {
	if err == nil {
		return nil
	}
	return clusterError{err}
}

// isPassing reports whether the failure of a step is neither logged nor counted yet. Each restart of a broker, and each deletion of
// a topic, makes some steps fail in such a way.
func isPassing(jobs *pool[tiered.Partition], id tiered.Partition, err error) bool {
	isOrdinary := errors.As(err, &clusterError{}) || errors.Is(err, log.ErrClosed) ||
		errors.Is(err, owner.ErrNotYet) || errors.Is(err, owner.ErrClusterUnknown)
	return isOrdinary && jobs.failingFor(id) < passingPatience || errors.Is(err, owner.ErrWaiting)
}
