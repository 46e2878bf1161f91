// Package layout stores a segment as three objects, in the layout of Aiven's plugin for Apache Kafka, and reads what either
// program has stored.
//
//	<prefix><topic>-<topic id>/<partition>/<first offset>-<segment id>.log           the records, in chunks
//	                                                                  .indexes       the indexes, joined
//	                                                                  .rsm-manifest  where the chunks and the indexes are
//
// The manifest is written last and deleted first, so a segment that has a manifest is complete. The package makes each request
// once: the caller repeats what fails, and asks whether the cluster may write.
//
//	bucket.go         the options, the errors, and deletion
//	keys.go           the keys of a segment
//	custom.go         the plugin's custom metadata
//	manifest.go       the manifest
//	chunk_index.go    where each chunk is
//	transform.go      compression and encryption of one chunk
//	key_pair.go       the RSA keys that protect the key of each segment
//	trailer.go        the checksums that gregor adds behind the indexes
//	upload.go         writes a segment
//	open.go           reads the manifest and the indexes
//	records.go        reads a range of the records
//	look.go           whether the store serves a segment now
//	verify.go         checks batches against their segment
package layout
