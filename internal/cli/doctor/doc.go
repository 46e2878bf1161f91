// Package doctor is the command gregor doctor. The checks are in internal/admin/doctor.
//
//	options.go  the command, its options and exit codes
//	print.go    reports and errors for a terminal
//	bundle.go   --bundle
package doctor
