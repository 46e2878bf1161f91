package restore

import (
	"iter"
	"slices"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/registry/subjects"
	"gregor/internal/tiered/backup"
)

// schemaIDMargin is more ids than a cluster gives between its last backup and its end. Records in the store and clients that still
// run may have them.
const schemaIDMargin = 100_000

func (h *history) state() *subjects.State {
	machine := subjects.NewMachine()
	for _, r := range h.records {
		// A registry skips the same records.
		_ = machine.Apply(subjects.Record{Key: r.Key, Value: r.Value, Offset: r.Offset, TimestampMs: r.Timestamp})
	}
	return machine.State()
}

// usedIDs returns the id up to which some clusters may have given ids, by context. There is a margin for each cluster, because each
// may have been restored from the same copy, and saved nothing since.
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
	return subjects.WithMargin(highest, int64(max(len(clusters), 1))*schemaIDMargin) // Apache Kafka leaves no backup
}

// mayHaveGivenIDs is false if all brokers say that there was no registry. It takes a restart to switch one on, and a broker makes a
// backup when it starts.
func mayHaveGivenIDs(c *backup.Cluster) bool {
	return len(c.Files) == 0 || len(c.Unreadable) > 0 || slices.ContainsFunc(c.Files, func(f *backup.File) bool { return !f.NoRegistry })
}

// formerClusters returns the other clusters that have used the prefix.
func (r *restorer) formerClusters() (former []*backup.Cluster) {
	for _, c := range r.clusters {
		if c.MetadataTopic != r.catalog.Cluster.MetadataTopic {
			former = append(former, c)
		}
	}
	return former
}

// records yields what the topic lacks, with the offsets that it must get.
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
