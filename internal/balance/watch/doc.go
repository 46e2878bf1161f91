// Package watch finds the problems of a cluster that gregor balance solves or meets. It runs in every broker, also without the
// automatic mode, so it only counts, and leaves planning to package plan.
//
//	imbalance.go  brokers with far less to do than others
package watch
