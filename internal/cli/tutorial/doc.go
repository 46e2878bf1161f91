// Package tutorial implements gregor tutorial, which runs a Kafka tutorial with real processes and
// verifies the outcome of each step.
//
// The package uses these terms:
//   - The stage is a scratch directory with Kafka's scripts and sample files, so that the commands
//     are exactly what a reader would type.
//   - A terminal is one long-running command.
//   - The narrator prints commands and their output.
//   - The coordinator is ZooKeeper.
//
// Start at tutorial.steps.
package tutorial
