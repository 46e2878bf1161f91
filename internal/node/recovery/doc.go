// Package recovery implements `gregor recover`: the repairs that may lose data, and that a node
// therefore never makes by itself.
//
// [Prepare] rebuilds lost metadata, or accepts an older copy of a broker's directory.
// [PrepareElections] gives leaders to partitions whose in-sync replicas are gone. [PrepareRemoval]
// deletes data that was set aside, which means kept on disk but not served. Each of these functions
// only reads, and returns a [Plan] that lists the findings, the steps, and what would be lost. Only
// [Plan.Execute] changes anything.
//
// A source is a log directory, a metadata log, a broker's snapshot of the metadata, or an export,
// which packs these into one file for another machine. Package rebuild computes the new metadata
// from the sources. Replacing the metadata follows these rules:
//
//   - Sources of different clusters are never mixed.
//   - The recovery is refused while a reachable node runs that may have newer metadata.
//   - The old metadata is set aside before it is replaced.
//   - The replacement is one atomic step, so an interrupted recovery can be repeated.
//
// All files are accessed through a vfs.FS and all nodes through a dialer, so a simulation can run a
// recovery. See docs/operate/recovery.md and docs/decisions/0027-recovery.md.
package recovery
