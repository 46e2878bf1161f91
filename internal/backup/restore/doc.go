// Package restore brings a generation of a backup into a gregor cluster. [Prepare] returns a
// [Plan], and [Plan.Execute] carries it out:
//
//  1. It adds the users, ACLs, quotas and settings that the cluster lacks. They come first, so that
//     no record is ever readable without its ACLs.
//  2. It restores the topic of the schemas, and then the other topics. For each it takes the steps
//     that package backupwire describes: create, fill, stop, set the groups' positions, open.
//
// A restore needs no state. Each topic carries a label that names its generation and its origin,
// and the end of each log says where to go on. So a second run continues the first, and never
// writes to another topic. Clients cannot use a topic until it is open. The note that it leaves in
// the archive is only for a prune.
package restore
