// Package logreport has the private request ReportLogs, by which a broker tells the active controller how complete its logs are,
// and what a registration says about these reports.
//
// A broker reports each of its replicas whose partition has no leader, or whose log is newer than the metadata. The controller needs
// that to elect the most complete replica when none is known to be complete (the unclean recovery of KIP-966). Package replica sends
// the reports, and package controller decides. See docs/decisions/0026.
//
// Files:
//
//	request.go       the request and its response
//	registration.go  the feature and the tagged field of BrokerRegistration
//	progress.go      the tagged field of AlterPartition
//	hung.go, unreached.go, current.go  the tagged fields of BrokerHeartbeat
package logreport
