// Package backup implements `gregor backup`, which saves a running cluster in an object store, and
// brings it back. The work is in internal/backup. A store of tiered storage without such a backup
// is passed on to package cli/tiered.
package backup
