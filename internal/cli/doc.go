// Package cli contains the table of gregor's commands, and selects a command by the program's name
// (kafka-topics.sh) or by its first argument (gregor topics).
//
// Each subpackage implements one tool or a family of related tools. Start at [Commands] and
// [ServerCommands] to find the package of a tool. Scripts depend on the tools that replace Kafka's,
// so these tools keep Kafka's options and output, oddities included. But a command that did not do
// what was asked exits with 1, also where Kafka's tool exits with 0.
//
// A command uses only the streams and the context that it is given, and returns an exit code
// instead of calling os.Exit. Tests can therefore run it in their own process.
//
// The commands share these packages:
//   - tool parses options, and formats output and errors.
//   - client connects to a cluster, and applies the user's profile.
//   - input reads files that users write.
//   - java parses and prints values in Java's formats.
//   - process starts, finds and stops processes.
//   - screen prints lines above a status line.
//   - clusterdir edits the properties files of gregor up and gregor secure.
package cli
