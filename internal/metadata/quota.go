package metadata

import (
	"cmp"
	"slices"

	"gregor/internal/metadata/codec"
)

// Quota has the quotas of one client entity. It is immutable.
type Quota struct {
	Entity []QuotaEntity // sorted by type
	Values map[string]float64
}

// quotaKey returns the key for an entity. It does not depend on the order of its parts.
func quotaKey(entity []QuotaEntity) string {
	var e codec.Encoder
	for _, part := range sortedEntity(entity) {
		e.String(part.EntityType)
		e.NullString(part.EntityName)
	}
	return string(e.B)
}

func sortedEntity(entity []QuotaEntity) []QuotaEntity {
	return slices.SortedFunc(slices.Values(entity), func(a, b QuotaEntity) int {
		return cmp.Compare(a.EntityType, b.EntityType)
	})
}
