// Package clusterdir reads and edits the cluster description that gregor up and gregor secure
// share: a directory with one properties file for each node. No other state is stored, so an
// operator's edits are part of the description, and a node can start from its file alone. Changes
// stay in memory until the caller saves them.
//
// [Cluster.Add] derives the file of a new broker from the file of an existing broker, called the
// model. It builds one draft for each possible model, and chooses among the drafts.
//
// The files contain absolute paths. To relocate a file is to correct these paths after the
// directory was copied or renamed. Without the operator's consent, a relocation must neither switch
// a node to stale data nor let a copy share the data of its original; see
// [Cluster.RelocateUnasked].
package clusterdir
