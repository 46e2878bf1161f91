// Package convert translates between the record batches of a log and what old clients send and
// read: message sets of format 0 and 1. [Converter.Up] is for Produce, and [Converter.Down] is for
// Fetch. Requests of current clients never get here.
//
// Three rules bound the memory, however many clients there are and whatever they send:
//   - Decompression needs one of a few slots, and stops at a limit. A slot is held only for
//     computing, never while waiting for a disk or a client (converter.go).
//   - Fetched records count against a budget from before they are read until they are sent.
//     Responses shrink when the budget gets tight (budget.go).
//   - While the budget is tight, clients that are late in reading are disconnected.
//
// The caller must convert only one response of a connection at a time, and must release each
// result. Both directions verify the checksums of their input, because they compute new ones.
package convert
