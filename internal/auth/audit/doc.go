// Package audit records who did what: logins, denials and changes, as lines of JSON in a file or a topic. docs/security/audit.md has
// the fields.
//
// Recording never blocks. An event passes two limits, and what they drop is counted in a later event. The first is on the rate of the
// events that any client can cause at no cost, so that these do not push the other events out of the rotated files. The second is the
// queue of each destination, which fills only while that is slow or fails.
//
//	log.go       Log: the limit on rates, and the start and the stop
//	event.go     an event, its bounds and its JSON
//	queue.go     the events that wait for one destination, and who may have how many
//	receipt.go   how the answer to a change waits until its events are stored
//	output.go    the goroutine that writes a queue to its destination
//	file.go      a file as destination, and its rotation
//	settings.go  the settings audit.log.*
//	change/      what each request changes, and with which result
//	topic/       a topic as destination
package audit
