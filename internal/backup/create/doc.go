// Package create adds a generation to an archive. It is an ordinary client of the cluster, which
// may be Apache Kafka.
//
// [Run] works in rounds, and usually needs one:
//
//  1. It lists the pieces that the archive has (stock.go).
//  2. It takes a cut: the positions of the groups, and then the ends of the logs (cut.go). The
//     states of the transactions before and after show whether one was cut (transactions.go).
//  3. It copies the offsets that no piece has (jobs.go, copy.go). So the second backup, the run
//     after an interruption, and the repair of a lost piece are all the same thing.
//  4. It lists the pieces again, and writes the generation if they cover the cut.
//
// Another round follows if the cluster has changed in a way that spoils the cut. The usual cause is
// compaction: a record that is gone when it is to be copied may have given way to one behind the
// cut.
package create
