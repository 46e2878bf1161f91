// Package zk stores the metadata log in ZooKeeper 3.5 or later, a single server or an ensemble. Each broker reads the
// log, and any broker can become its leader.
//
// The log is a sequence of znodes below /gregor/log. The znode /gregor/head says which of them are valid. The leader
// changes the head in a multi operation that also checks the versions of the head and of /controller_epoch. So
// pending writes of a former leader fail completely. See docs/decisions/0015-metadata-in-zookeeper.md for the layout,
// the fencing and the limits.
//
// A Client is a connection that survives sessions. An Engine is the journal on top of it. This package also maintains
// the znodes of Apache Kafka 3.9, in its JSON format, for people and tools: Client writes the cluster id and the
// brokers, Engine the controller and its epoch, Mirror the topics and configurations. Only registrations,
// elections, orders and the changes of kafka-configs --zookeeper are read back from them.
//
// The caller must close an Engine and its Mirror before the Client.
//
// Files:
//
//	layout.go                                      the znodes of the log
//	client.go, session.go, hosts.go, ops.go        the connection and its sessions
//	rewatch.go                                     watches after a reconnect
//	acl.go                                         who may read and change new znodes
//	protect.go, protect_brokers.go                 changing the ACLs of existing znodes, and when that locks no broker out
//	protect_loop.go                                a broker with zookeeper.set.acl does so by itself
//	protect_orders.go                              the orders that strangers may have written
//	protect_roots.go                               /admin and /config, if somebody has created them again
//	protect_configs.go                             /config, if somebody has opened it again
//	request.go, confirm.go                         what announcements and orders have in common
//	config_changes.go, config_records.go           what kafka-configs --zookeeper has written goes into the log
//	config_announcement.go                         which change an announcement stands for
//	config_baselines.go, config_erased.go          which values the tool has only taken over from the copy
//	config_unannounced.go                          what it has written and not yet announced
//	config_order.go, config_requested.go           requests that change the same users and brokers
//	config_overtaken.go, config_stamps.go          why an earlier announcement does not undo such a request
//	config_withheld.go                             what the tool must not take over from a stranger
//	config_distrusted.go                           znodes of users and brokers that cannot be protected or corrected
//	tool.go, tool_acl.go                           kafka-configs --zookeeper and zookeeper-security-migration
//	contact.go                                     how long the client has been connected
//	barrier.go                                     where the log ends now
//	engine.go, loop.go, elect.go                   a member of the log, and elections
//	write.go, follow.go, snapshot.go, sweep.go     writing, reading and cleaning up the log
//	cluster.go, register.go, kafka.go              Kafka's znodes: cluster, brokers, controller
//	mirror.go, mirror_task.go, mirror_write.go     the copy of the metadata in Kafka's znodes
//	ops_batch.go                                   how many writes go into one multi
//	mirror_pass.go                                 how others wait for the copy
//	mirror_tree.go, subtrees.go                    how far the copy is, and which locked znodes it leaves out
//	mirror_distrusted.go                           how it corrects distrusted znodes
//	mirror_topics.go, mirror_configs.go            its topics and settings
//	mirror_entities.go                             its users and brokers, which tools write too
//	mirror_clients.go, mirror_client_znodes.go     its quotas and credentials
//	orders.go, orders_*.go                         requests that people write below /admin
//	migration.go, migration_import.go              taking over a cluster of Apache Kafka
//	migration_read.go, migration_standby.go        its znodes, and the brokers that wait for it
//	rebuild.go                                     reading and replacing the log, for gregor recover
//	move.go                                        closing the log while the cluster runs on controllers
//	outage.go                                      why there is no connection to ZooKeeper
package zk
