// Package check implements gregor tiered check, which compares the remote store with the catalog of
// a running cluster. The catalog is the list of segments that __remote_log_metadata records.
//
// [Run] only reads. It finds missing and damaged objects, gaps, and orphans. A gap is a range of a
// log that is neither local nor in a known segment. An orphan is a stored segment that no partition
// of the cluster uses.
//
// An orphan may be the last copy of its records: the catalog may have lost entries, the cluster may
// be a clone of the cluster that owns the store, or a restore may need the segment. So
// [Check.DeleteOrphans] keeps an orphan whenever there is doubt. Before each deletion, it checks
// again that this cluster owns the store.
package check
