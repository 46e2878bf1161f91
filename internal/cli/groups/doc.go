// Package groups implements kafka-consumer-groups, kafka-share-groups, kafka-streams-groups,
// kafka-groups and kafka-streams-application-reset.
//
// The first three tools share their options and most of their code. The type named kind describes
// the groups that a tool handles. The operations that differ between the tools are in the interface
// named actions. Start reading at options.perform.
//
// An offset reset starts from a scenario, which is an option such as --to-earliest. It first
// computes a plan: the new offset of each partition. A dry run prints the plan without committing
// it. Offsets are reset only for groups without members.
package groups
