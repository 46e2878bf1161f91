// Package config contains Kafka's configuration keys. One table has the type, default, valid values and update mode
// of each broker, topic, group and client-metrics key of Apache Kafka 4.4, and of the broker keys that only 3.9 has.
//
// [ParseBroker] turns the properties of a broker into [Values]. [Live] holds the current values of a running broker:
// the properties, overridden by cluster-wide and then by the broker's own changes at run time. [Topic] and [Group]
// return the effective configuration of a topic or group: its overrides, and the broker's values for the rest.
//
// Values never change, so goroutines can share them. Asking for a key that is not in the table is a programming error
// and panics.
//
//	table.go, facts/                  the table
//	config.go, valid.go               types, parsing and valid values of keys
//	values.go, live.go, update.go     effective values, and changes at run time
//	broker.go, checks.go, refused.go  the properties of a broker: parsing, conflicts, unsupported settings
//	java.go, javacheck.go, jvm/       Java's options: as settings, what is refused, where they come from
//	authorizer.go, anonymous.go       super users, and the listeners where everybody is one
//	ineffective.go                    settings about security that would protect nothing
//	group.go                          limits and assignors of groups
//	balancing.go                      how the settings balance.auto.* of a separate controller reach the brokers
//	listeners.go, quorum.go, zookeeper.go  groups of settings with a type of their own
//	topic.go                          topics, groups, client metrics
//	removal.go, removal_broker.go     whether a change of settings can remove records
//	deletion_protection.go            the topic setting that refuses such changes
//	tiered.go, tieredtopic.go         tiered storage: the store and its plugin; what a topic may have
//	internaltopics.go                 how the topics of the coordinators are created
//	describe.go, secret.go            the answers to DescribeConfigs; which values are never shown
//	properties.go, providers.go       properties files, and values from elsewhere (KIP-297)
//	backslashes.go                    paths that lose their backslashes in a properties file
//	dirlist.go                        log directories whose paths cannot stand in a list
//	providerfiles.go                  how providers read files, with limits
//	references.go                     values from elsewhere in settings that are made at run time (KIP-421)
//	placeholders.go                   security settings in which a ${...} is left
//	protection.go                     security settings that Java classes would implement, or that Kafka would overlook
package config
