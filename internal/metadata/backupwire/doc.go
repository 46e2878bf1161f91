// Package backupwire has the private requests of gregor backup, for the tool and for the brokers:
// restoring a topic with its offsets, holding back the ends of transactions, and copying secrets.
//
// They are tagged fields of requests that change nothing without them. So Apache Kafka takes no
// harm, and each call returns [ErrUnsupported] there. The caller limits the wait, and repeats a
// call whose error is transient (see [request.IsTransient]). Each call can be repeated.
//
// A restored topic has the states of a mirrored one; see [metadata.Mirrored]. The tool:
//  1. creates it with [NewTopicSetting], or finds it in [Restores] by its label;
//  2. fills each partition with [Append];
//  3. takes the [Step] to Stopped, which aborts the open transactions, and waits for [Obeyed];
//  4. commits the offsets of the groups;
//  5. takes the Step to Open, and waits for Obeyed.
package backupwire
