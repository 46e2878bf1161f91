// Package zkshell implements zookeeper-shell, with the commands, output and exit codes of ZooKeeper
// 3.8's shell. It runs either one command from its arguments, or an interactive session. Start at
// the table in the function commands.
package zkshell
