package store

import (
	"context"

	"gregor/internal/metadata"
)

// Cluster is what a Store needs from the cluster that has its topic. [Member] implements it inside
// a broker, and [Client] in a process of its own. The methods without a context answer at once from
// metadata that may be stale.
type Cluster interface {
	// Leadership returns the leader of the topic.
	Leadership() Leadership
	// CheckTopic returns an error if schemas cannot be written to the topic, or would not be safe.
	CheckTopic() error
	// IsServed is false if the topic belongs to another registry, and is read only for validation.
	IsServed() bool
	// SavedIDs returns the highest schema ids that the cluster metadata has, sorted by context.
	SavedIDs() []metadata.SchemaID
	// Refresh asks for newer metadata after a request has failed.
	Refresh()

	Broker(id int32) Broker
	// Coordinators returns the leader of each partition of __consumer_offsets.
	Coordinators(ctx context.Context) ([]int32, error)
	// SaveIDs raises the highest schema ids in the cluster metadata.
	SaveIDs(ctx context.Context, byContext map[string]int32) error
	// ConfirmNoTopic returns nil if the active controller confirms that the topic does not exist.
	ConfirmNoTopic(ctx context.Context) error
	// CreateTopic creates the topic unless it exists.
	CreateTopic(ctx context.Context) error
}
