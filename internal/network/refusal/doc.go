// Package refusal keeps a bounded table of what a node has refused to its clients. The log, the
// metrics, the doctor and the console all take their refusals from this table.
//
// Only a refused request touches the [Table], so successful requests pay nothing for it. Clients
// choose most of the text in the table. [Table.Note] therefore cuts each text and makes it
// printable, and a full table drops the rows of the clients that have the most.
//
// Tools get the rows of a broker with [Ask], and combine those of all brokers with [Merge].
package refusal
