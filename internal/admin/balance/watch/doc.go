// Package watch finds the problems of a cluster that gregor balance solves or meets. It runs in every broker, also without the
// automatic mode, so it only counts, and leaves planning to package plan.
//
//	watcher.go    keeps the problems until the metadata changes
//	announce.go   the settings that a broker puts into its registration, and how others read them
//	settings.go   the settings in which a broker differs from the others
//	imbalance.go  brokers with far less to do than others
package watch
