// Package groups implements kafka-consumer-groups, kafka-share-groups, kafka-streams-groups,
// kafka-groups and kafka-streams-application-reset.
//
// The first three tools share their options and most of their code. A kind describes the groups
// that a tool handles, and the interface actions contains the operations that differ. Start at
// options.perform.
//
// An offset reset first computes a plan, the new offset of each partition, from a scenario such as
// --to-earliest. A dry run prints the plan without committing it. Offsets are reset only for groups
// without members.
package groups
