// Package replicas has the tools about where replicas are and which of them leads.
//
// kafka-reassign-partitions:
//
//	reassign_options.go   the options, and which of them go together
//	reassign.go           what each action does first
//	reassign_plan.go      the JSON file that says where replicas go
//	reassign_generate.go  --generate
//	reassign_execute.go   --execute
//	reassign_verify.go    --verify, --cancel, --list
//	reassign_moves.go     moves between log directories
//	reassign_throttle.go  --throttle
//	reassign_warn.go      brokers that would not keep the records as they are kept now
//
// The others:
//
//	election.go  kafka-leader-election
//	logdirs.go   kafka-log-dirs
package replicas
