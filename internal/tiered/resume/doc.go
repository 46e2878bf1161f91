// Package resume is the brokers' part of a restore. A restored topic is created empty, after its segments were written to the
// catalog. The leader of each partition then continues its log after the last of those segments.
//
//	resume.go  finds the leaders that wait, and where they go on
package resume
