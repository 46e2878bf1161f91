// Package logreport defines the information about its logs that a gregor broker sends to the active
// controller, beyond Kafka's protocol.
//
// With the private request ReportLogs, a broker reports each replica whose partition has no leader,
// or whose log is newer than the metadata. The controller uses the reports to elect the most
// complete replica when no replica is known to be complete (the unclean recovery of KIP-966).
// Package replica sends the reports, and package controller decides; see docs/decisions/0026.
//
// The other information travels in tagged fields of BrokerRegistration, BrokerHeartbeat and
// AlterPartition. Apache Kafka neither sends nor reads these fields, so each side must work without
// them.
package logreport
