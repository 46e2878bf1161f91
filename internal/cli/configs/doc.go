// Package configs is kafka-configs, for the settings of topics, brokers, groups, clients and users, and kafka-client-metrics.
//
//	options.go        the options of kafka-configs, and which of them go together
//	entities.go       what has settings, and how the options name it
//	alter.go          --alter
//	describe.go       --describe
//	quotas.go         quotas and SCRAM credentials
//	zookeeper.go      --zookeeper
//	clientmetrics.go  kafka-client-metrics
package configs
