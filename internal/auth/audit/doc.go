// Package audit records logins, denied requests and administrative changes as JSON lines in a file
// or a topic. docs/reference/audit-log.md describes the fields.
//
// Recording an event never blocks. Two limits can drop events instead, and a later event reports
// how many were dropped:
//   - A rate limit applies to events that any client can cause cheaply, so that a flood cannot push
//     other events out of the rotated files.
//   - Each destination has a bounded queue, which fills only while the destination is slow or
//     failing. The queue has a separate lane for each category of events.
//
// Both limits are divided among sources, where a source is the principal or address that caused an
// event.
//
// Before confirming a change to a client, the caller must wait for the change's [Receipt], so that
// a crash cannot leave a confirmed change unrecorded.
package audit
