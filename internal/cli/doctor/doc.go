// Package doctor implements the options, output and exit codes of gregor doctor, and writes its
// support bundle. The checks themselves are in internal/admin/doctor.
package doctor
