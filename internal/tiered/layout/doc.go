// Package layout stores a segment as three objects, in the format of Aiven's tiered storage plugin
// for Apache Kafka ("the plugin"). It reads segments written by either program.
//
//	<prefix><topic>-<topic id>/<partition>/<first offset>-<segment id>
//	    .log           the records, in chunks
//	    .indexes       the concatenated indexes
//	    .rsm-manifest  the positions of the chunks and indexes
//
// A chunk is the unit of compression and encryption. A block is the unit of the checksums that
// gregor appends to the indexes, in a trailer that the plugin ignores.
//
// The manifest is written last and deleted first, so a segment with a manifest is complete. The
// caller must retry failed requests, and must check that the cluster owns the prefix before it
// uploads or deletes.
package layout
