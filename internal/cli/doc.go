// Package cli is the table of commands, and what picks one of them by the name that gregor is run by.
//
// What a command does is in a package of its own, below this one. Options are declared in its options.go, or in a file that
// begins with the tool's name.
//
//	kafka-topics, kafka-get-offsets, kafka-delete-records                      topics
//	kafka-consumer-groups, kafka-share-groups, kafka-streams-groups,
//	kafka-groups, kafka-streams-application-reset                              groups
//	kafka-console-producer, kafka-console-consumer,
//	kafka-console-share-consumer, kafka-avro-console-* and the like            console
//	kafka-configs, kafka-client-metrics                                        configs
//	kafka-reassign-partitions, kafka-leader-election, kafka-log-dirs           replicas
//	kafka-cluster, kafka-metadata-quorum, kafka-features,
//	kafka-broker-api-versions                                                  cluster
//	kafka-transactions                                                         transactions
//	kafka-*-perf-test, kafka-e2e-latency                                       perf
//	kafka-verifiable-producer, kafka-verifiable-consumer                       verifiable
//	kafka-metadata-shell                                                       metashell
//	kafka-run-class                                                            runclass
//	kafka-dump-log                                                             dumplog
//	kafka-storage, gregor check                                                storage
//	kafka-server-start, kafka-server-stop, and the same two of ZooKeeper       server
//	gregor container                                                           server, container
//	gregor version, gregor links                                               install
//	gregor up                                                                  up
//	gregor doctor                                                              doctor
//	gregor balance, gregor decommission                                        balance
//	gregor recover                                                             recover
//	gregor schemas                                                             schemas
//	gregor tutorial                                                            tutorial
//	zookeeper-security-migration                                               zkadmin
//	zookeeper-shell                                                            zkshell
//
// Shared by them: tool (options, output, errors), client (the connection to a cluster), input (files that people write), java
// (formats of Java), process (child processes), screen (lines over a status), clusterdir (the files of the nodes of gregor up and
// gregor secure).
//
//	table.go       the commands
//	execute.go     the one binary: which command runs
//	interrupt.go   how a tool ends after Ctrl-C
//	connect.go     where Kafka Connect and MirrorMaker are
//	completion.go  completion in a shell
package cli
