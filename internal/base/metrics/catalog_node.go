package metrics

func problemsSubject() Subject {
	const about = "Every broker, controller and ZooKeeper server reports its own problems and certificates, even while it starts."
	return Subject{"Problems", about, []Metric{
		{"gregor_problems", gauge, "problems", "kind severity",
			"The problems of this kind that the node has now. The severity is note, warning or error. gregor doctor says what to " +
				"do."},
		{"gregor_problem_age_seconds", gauge, "seconds", "kind subject",
			"How long a problem has lasted, or 0 if that is not known. The subject is what it affects, such as a partition. At most " +
				"20 problems of each kind are listed."},
		{"gregor_certificate_expiry_timestamp_seconds", gauge, "seconds since 1970", "role subject issuer serial use",
			"When a certificate of this node expires, or an authority that the node depends on. The role is certificate or " +
				"authority, and use says where it is used."},
	}}
}

func clusterSubject() Subject {
	const about = "Every broker and controller has the first metric and the two counters. Only the active controller reports the other " +
		"gauges, so their sum over all nodes is correct, and they are absent while no controller is active."
	return Subject{"The cluster", about, []Metric{
		{"kafka_controller_kafkacontroller_activecontrollercount", gauge, "0 or 1", "",
			"1 on the active controller, and 0 on all other nodes."},
		{"kafka_brokers", gauge, "brokers", "",
			"The brokers that clients are told about, which are those that are not fenced."},
		{"kafka_controller_kafkacontroller_activebrokercount", gauge, "brokers", "",
			"The registered brokers that are not fenced."},
		{"kafka_controller_kafkacontroller_fencedbrokercount", gauge, "brokers", "",
			"The registered brokers that are fenced, because they are down, starting or cut off from the controller."},
		{"kafka_controller_kafkacontroller_globaltopiccount", gauge, "topics", "",
			"The topics of the cluster."},
		{"kafka_controller_kafkacontroller_globalpartitioncount", gauge, "partitions", "",
			"The partitions of all topics."},
		{"kafka_controller_kafkacontroller_offlinepartitionscount", gauge, "partitions", "",
			"The partitions without a leader. Clients can neither write nor read them."},
		{"kafka_controller_kafkacontroller_preferredreplicaimbalancecount", gauge, "partitions", "",
			"The partitions whose leader is not their preferred replica, which is the first in their list of replicas."},
		{"kafka_topic_partitions", gauge, "partitions", "topic",
			"The partitions of a topic."},
		{"gregor_leader_elections_total", counter, "elections", "",
			"The changes of partition leaders while this node was the active controller."},
		{"kafka_controller_controllerstats_uncleanleaderelections_total", counter, "elections", "",
			"The elections of a replica that was not in sync, while this node was the active controller. They may have lost " +
				"records."},
	}}
}

func quorumSubject() Subject {
	const about = "Every broker and controller reports its own view of the metadata log. Only nodes with a controller listener have the " +
		"four counters."
	return Subject{"The metadata log", about, []Metric{
		{"kafka_server_raftmetrics_current_state", gauge, "always 1", "current_state",
			"The role of this node for the metadata log: leader, follower, unattached (a voter that knows no leader) or observer " +
				"(no voter)."},
		{"kafka_server_raftmetrics_current_leader", gauge, "node id", "",
			"The leader of the metadata log, or -1 if this node knows none."},
		{"kafka_server_raftmetrics_current_epoch", gauge, "epoch", "",
			"The leader epoch of the metadata log. Each election among the controllers raises it."},
		{"kafka_server_raftmetrics_current_vote", gauge, "node id", "",
			"The node that this node has voted for, or -1."},
		{"kafka_server_raftmetrics_high_watermark", gauge, "offset", "",
			"The offset up to which the metadata log is committed."},
		{"kafka_server_raftmetrics_log_end_offset", gauge, "offset", "",
			"The end of this node's copy of the metadata log."},
		{"kafka_server_raftmetrics_append_records_rate", gauge, "records a second", "",
			"The recent rate at which this node appends to the metadata log as its leader."},
		{"kafka_server_raftmetrics_fetch_records_rate", gauge, "records a second", "",
			"The recent rate at which this node gets records of the metadata log from the leader."},
		{"kafka_server_raftmetrics_commit_latency_avg", gauge, "milliseconds", "",
			"The recent average time until a change of the metadata is committed."},
		{"kafka_server_raftchannelmetrics_request_total", counter, "requests", "",
			"The requests that the controller listener has received."},
		{"kafka_server_raftchannelmetrics_response_total", counter, "responses", "",
			"The responses that the controller listener has sent."},
		{"kafka_server_raftchannelmetrics_incoming_byte_total", counter, "bytes", "",
			"The bytes that the controller listener has received."},
		{"kafka_server_raftchannelmetrics_outgoing_byte_total", counter, "bytes", "",
			"The bytes that the controller listener has sent."},
	}}
}

func requestsSubject() Subject {
	const about = "Every broker and controller reports these. The label request is the name of an API, such as Produce, Fetch or " +
		"Metadata."
	return Subject{"Requests and connections", about, []Metric{
		{"kafka_network_requestmetrics_requests_total", counter, "requests", "request",
			"The requests that this node has received."},
		{"kafka_network_requestmetrics_errors_total", counter, "errors", "request error",
			"The error codes in responses, by Kafka's name, such as NOT_LEADER_OR_FOLLOWER. An error counts once for the whole " +
				"request, or for each topic, partition or group that has it."},
		{"kafka_network_requestmetrics_totaltimems", gauge, "milliseconds", "request quantile",
			"The recent time until a request is answered. The quantile is 0.50, 0.95 or 0.99."},
		{"gregor_request_seconds", histogram, "seconds", "request stage",
			"The time from reading a request until it has reached a stage: decoded, handled or answered. Produce and Fetch requests " +
				"are sampled."},
		{"gregor_response_send_seconds", histogram, "seconds", "",
			"The time to write responses to a socket. The writes are sampled."},
		{"gregor_fetch_requests_total", counter, "requests", "from",
			"The Fetch requests by their sender: consumer, follower, or metadata for a node that reads the metadata log."},
		{"gregor_fetch_seconds", histogram, "seconds", "from",
			"The time until a Fetch request is answered, including its wait for records, by its sender: consumer, follower or " +
				"metadata. The requests are sampled."},
		{"kafka_server_socket_server_metrics_connection_count", gauge, "connections", "listener",
			"The open connections of a listener."},
		{"kafka_network_socketserver_networkprocessoravgidle_percent", gauge, "share from 0 to 1", "",
			"The share of its processors that this process has recently left unused. Unlike Kafka, it has no pool of network " +
				"threads."},
		{"kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", gauge, "share from 0 to 1", "",
			"The share of its processors that this process has recently left unused. Unlike Kafka, it has no pool of request " +
				"handlers."},
	}}
}

func securitySubject() Subject {
	const about = "Every broker and controller reports these. The three metrics of the audit log exist only while the audit log is on."
	return Subject{"Refusals, logins, quotas and the audit log", about, []Metric{
		{"gregor_refusals_total", counter, "refusals", "reason",
			"The batches, requests, logins and connections that this node has refused."},
		{"gregor_topic_refusals_total", counter, "refusals", "topic reason request client_id principal",
			"The refusals that concern an existing topic, by client. A series ends an hour after its last refusal."},
		{"gregor_failed_logins_total", counter, "logins", "",
			"The SASL logins that this node has refused."},
		{"gregor_throttled_responses_total", counter, "responses", "",
			"The responses that told a client to wait, because it had exceeded a quota."},
		{"gregor_throttled_seconds_total", counter, "seconds", "",
			"The time that clients were told to wait, because they had exceeded a quota."},
		{"gregor_throttled_connections", gauge, "connections", "principal",
			"The connections of a user that are waiting now because of a quota."},
		{"gregor_audit_written_events_total", counter, "events", "destination",
			"The events that the audit log has stored. The destination is file or topic."},
		{"gregor_audit_waiting_events", gauge, "events", "destination",
			"The events that wait in the queue of the audit log. The destination is file or topic."},
		{"gregor_audit_dropped_events_total", counter, "events", "destination reason",
			"The events that the audit log has counted but not stored. The reason is rate if one source caused too many events, or " +
				"full if there was no room for them."},
	}}
}

func clientsSubject() Subject {
	const about = "Every broker reports the clients that use it."
	return Subject{"Clients", about, []Metric{
		{"gregor_old_client_requests_total", counter, "requests", "client_id request version result",
			"The requests in versions that Apache Kafka 4 has removed. The result is served or refused."},
		{"gregor_client_metric", gauge, "that of the client's metric", "client_id client_instance_id principal name attributes",
			"The latest value of a metric that a client has pushed to this broker (KIP-714). The label name is the client's name " +
				"for the metric."},
	}}
}

func processSubject() Subject {
	const about = "Every broker, controller and ZooKeeper server reports these. The metrics that begin with jvm_ describe Go's runtime, " +
		"under the names that Kafka's dashboards query."
	return Subject{"The process", about, []Metric{
		{"gregor_build_info", gauge, "always 1", "version commit",
			"The version and the commit of this program."},
		{"gregor_time_seconds", gauge, "seconds since 1970", "",
			"The time on the clock of this machine."},
		{"gregor_metrics_dropped_series", gauge, "series", "",
			"The series that this scrape has left out because of metrics.max.series. The ZooKeeper server does not have this " +
				"metric."},
		{"gregor_metrics_hidden_series", gauge, "series", "",
			"The series that this scrape has left out, because they have names and the scraper may not describe the cluster. The " +
				"ZooKeeper server does not have this metric."},
		{"jvm_memory_used_bytes", gauge, "bytes", "area",
			"The memory that Go uses. The area is heap for objects, or nonheap for stacks."},
		{"jvm_gc_collection_seconds", summary, "seconds", "gc",
			"The pauses of Go's garbage collector. The label gc is always go."},
		{"go_goroutines", gauge, "goroutines", "",
			"The goroutines of the process."},
		{"jvm_threads_current", gauge, "threads", "",
			"The operating system's threads in the process. Only on Linux."},
		{"process_resident_memory_bytes", gauge, "bytes", "",
			"The resident memory of the process. Only on Linux."},
		{"process_open_fds", gauge, "file descriptors", "",
			"The files and sockets that the process has open. Only on Linux."},
		{"process_max_fds", gauge, "file descriptors", "",
			"The most files and sockets that the process may have open. Only on Linux."},
		{"process_cpu_seconds_total", counter, "seconds", "",
			"The processor time that the process has used. Only on Linux."},
	}}
}
