package restore

import (
	"iter"
	"slices"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/registry/subjects"
	"gregor/internal/tiered/backup"
)

// schemaIDMargin exceeds the number of schema ids that a cluster can assign after its last backup.
// Stored records and running clients may still use such ids, so they must not be assigned again.
const schemaIDMargin = 100_000

func (h *history) state() *subjects.State {
	machine := subjects.NewMachine()
	for _, r := range h.records {
		// Ignore invalid records, as a running registry does.
		_ = machine.Apply(subjects.Record{Key: r.Key, Value: r.Value, Offset: r.Offset, TimestampMs: r.Timestamp})
	}
	return machine.State()
}

// usedIDs returns, for each registry context, the highest schema id that the given clusters may
// have assigned.
//
// A cluster may have assigned up to schemaIDMargin ids that no backup shows. The margin is added
// once per cluster. For example, cluster B was restored from cluster A's backup, and skipped one
// margin. B may then have used a second margin without backing up any schema.
func usedIDs(sources []schemasSource, clusters []*backup.Cluster) map[string]int32 {
	if len(sources) == 0 && len(clusters) > 0 && !slices.ContainsFunc(clusters, mayHaveGivenIDs) {
		return nil
	}
	highest := map[string]int32{}
	for _, s := range sources {
		for context, id := range s.history.state().HighestIDs() {
			highest[context] = max(highest[context], id)
		}
	}
	for _, c := range clusters {
		for _, f := range c.Files {
			for context, id := range f.SchemaIDs {
				highest[context] = max(highest[context], id)
			}
		}
	}
	// Add schemaIDMargin at least once, even if no former cluster is known. The former cluster may
	// have run Apache Kafka, which leaves no backup.
	return subjects.WithMargin(highest, int64(max(len(clusters), 1))*schemaIDMargin)
}

// mayHaveGivenIDs reports whether a cluster may have assigned schema ids. It is false only if every
// broker's backup shows that no registry ran. A backup would not miss a registry: enabling one
// requires a restart, and a broker writes a backup when it starts.
func mayHaveGivenIDs(c *backup.Cluster) bool {
	return len(c.Files) == 0 || len(c.Unreadable) > 0 || slices.ContainsFunc(c.Files, func(f *backup.File) bool { return !f.NoRegistry })
}

// formerClusters returns the other clusters that have used this key prefix of the remote store.
func (r *restorer) formerClusters() (former []*backup.Cluster) {
	for _, c := range r.clusters {
		if c.MetadataTopic != r.catalog.Cluster.MetadataTopic {
			former = append(former, c)
		}
	}
	return former
}

// records yields the records to append to the schemas topic, each with its required offset.
func (s *Schemas) records() iter.Seq[record.Record] {
	return func(yield func(record.Record) bool) {
		next := s.from
		for r := range s.history.from(s.from) {
			if !yield(r) {
				return
			}
			next++
		}
		for i, r := range s.skips {
			if !yield(record.Record{Offset: next + int64(i), Timestamp: time.Now().UnixMilli(), Key: r.Key, Value: r.Value}) {
				return
			}
		}
	}
}
