// Package mirror lets a cluster, the target, follow topics of any cluster with Kafka's protocol,
// the source, with the same offsets, and take over from it. docs/decisions/0050-mirrors.md has the
// reasons, and [metadata.Mirrored] the states of a topic.
//
// This package has the questions that tools ask the brokers, and the status that their answers add
// up to. The work is in the packages below it:
//
//   - source reaches the source as an ordinary client, which never changes anything there.
//   - copier runs on every broker, and copies the records of the partitions that the broker leads.
//   - follow runs on one broker, and copies the rest: topics, settings, ACLs and committed offsets.
//   - schemas imports the schemas of a registry whose topic the source hides.
//   - service starts these parts on a broker as the metadata says, and answers the questions.
//   - operate has the commands: create, promote, failover, reverse and the others.
//
// # Invariants
//
//   - A partition that follows has a prefix of its source's log, apart from what compaction and
//     retention have removed. If the source has other records, the partition stops with an error.
//   - A mirror never truncates a log or deletes a topic. Only a reverse sets records aside.
//   - All state is in the metadata, and every step can be repeated. So any broker and any command
//     may be killed at any time.
//   - A cluster without mirrors runs no goroutine of these packages.
package mirror
