// Package background has the work of a console that outlasts the request which begins it.
//
//	runner.go  one balancing or decommission at a time
//	doctor.go  the doctor's checks, for each user
package background
