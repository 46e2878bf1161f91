// Package tiered defines the types that the packages of tiered storage share: partitions, remote
// segments, and a read-only interface to a log.
//
// # Vocabulary
//
//   - The store is the S3 bucket or directory that holds remote segments. All keys of a cluster
//     begin with the cluster's prefix.
//   - The catalog is the list of remote segments and their states. It is stored in the topic
//     __remote_log_metadata.
//   - A copy is one attempt to upload a segment. It is finished once the catalog has committed the
//     state CopyFinished.
//   - The lineage, or history, of a log is the leader epoch of each offset. After an unclean
//     election the store may contain segments of several lineages.
//   - The claim is the object in the store that says which cluster owns a prefix. Only the owner
//     may write and delete below the prefix.
//   - The backup contains what a restore needs besides the segments: settings, committed offsets
//     and schemas.
//
// # How a segment is copied, read and deleted
//
//  1. On the leader, package tasks finds a segment that is sealed and committed, and asks package
//     owner whether this cluster may write.
//  2. The leader adds the copy to the catalog, uploads three objects through package layout, and
//     records that the copy is finished.
//  3. On every broker, package feed reads the catalog's topic into memory. Local retention deletes
//     a segment only after the replica has seen the finished copy in the catalog and in the store.
//  4. Package reader serves reads below the local log start, and never blocks. If its cache lacks
//     the records, the fetch waits for the download as it would wait for new records.
//  5. To expire a segment, the leader raises the log start, records that the deletion has begun,
//     and then deletes the objects. Another broker can continue after any of these steps (decision
//     33).
package tiered
