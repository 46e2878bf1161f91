// Package base contains no code. Its subpackages are small building blocks that any package may
// import, and they import nothing of gregor outside this folder.
//
// Each mechanism exists once, so look here before you write a helper: vfs for files that must
// survive a power failure, clock and backoff for deadlines and retries, and logging, metrics and
// health for reports to the operator. The packages named java... reproduce behaviour of Java that
// Kafka exposes to its users.
package base
