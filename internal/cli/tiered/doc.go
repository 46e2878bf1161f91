// Package tiered implements the options and the output of gregor tiered. Its commands connect both
// to the cluster and directly to the object store. The packages internal/tiered/check and
// internal/tiered/restore do the work.
package tiered
