// Package doctor checks a running cluster as a client, says what to do, and changes nothing. gregor doctor and the console use it.
//
// It collects facts first, and then judges them with pure functions. What it cannot collect is a gap, and a check with a gap
// is never reported as ok. Every request has a time limit, all brokers are asked at the same time, and the number of requests
// to a broker does not grow with the cluster. So a run ends in bounded time.
//
//	run.go                   the options and results of a run
//	facts.go                 what is known of a cluster
//	connection.go            requests to one address
//	collect.go               the order of the requests
//	collect_cluster.go       brokers, topics, the quorum
//	collect_settings.go      settings, without secrets
//	collect_disks.go         log directories
//	collect_tiered.go        how far tiered partitions are copied
//	collect_balance.go       what gregor balance would do; running reassignments
//	collect_groups.go        groups, their offsets, the ends of partitions
//	collect_transactions.go  transactions, as partitions and coordinators know them
//	collect_problems.go      what the nodes know to be wrong
//	collect_web.go           the HTTP listener
//	collect_nodes.go         the problems of controllers, and of nodes that wait
//	collect_certificates.go  the certificates as a client sees them
//	judge.go                 the table of checks; findings
//	judge_cluster.go         listeners, fenced brokers, the quorum
//	judge_problems.go        what the nodes report
//	judge_partitions.go      offline partitions, lagging replicas, min.insync.replicas
//	judge_settings.go        contradictory settings
//	judge_security.go        listeners where everybody is a super user
//	judge_machines.go        health, disks, clocks, file limits
//	judge_tiered.go          the copy lag; local segments that stay
//	judge_balance.go         uneven brokers, stalled moves, throttles that were left
//	judge_groups.go          stuck groups
//	judge_transactions.go    hanging transactions
//	print.go                 the report as text
//	targets.go               the partitions, topics and groups that a finding means
package doctor
