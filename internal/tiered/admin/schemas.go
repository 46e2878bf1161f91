package admin

import (
	"context"

	"gregor/internal/protocol/record"
	"gregor/internal/registry/subjects"
	"gregor/internal/tiered"
)

// HasSchemas reports whether the partition of a registry's topic has a record that means something
// to a registry.
func (c Client) HasSchemas(ctx context.Context, p tiered.Partition) (found bool, _ error) {
	err := c.ReadAll(ctx, p, func(b record.Batch) {
		for r, err := range b.Records() {
			found = found || err != nil || !b.IsControl() && string(r.Key) != subjects.NoopKey
		}
	})
	return found, err
}
