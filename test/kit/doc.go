// Package kit has what the tests of all packages share. A test that needs one of these things takes it from here.
//
//	server.go, cluster.go   brokers and clusters as processes: ours, or Apache Kafka's with GREGOR_TARGET=apache
//	program.go              the gregor program, and its tools
//	process.go              any other process, with its output
//	failed.go               the logs of a test that has failed
//	usage.go                the memory and the processor time of a process
//	ports.go                free ports
//	client.go, records.go   a franz-go client: create topics, fill them, read them back, compare records
//	conn.go                 raw requests, in exactly the version that the test says
//	certificates.go         an authority and its certificates
//	secured.go              the files that `gregor secure` writes
//	shell.go                printed commands, as a shell reads them
//	wait.go                 waiting for a condition
//	problems.go             comparing the problems of a part
//	bubble.go               goroutines on a simulated clock
//	soak.go                 what differs between the gate and the soak: seeds, sizes and limits on times
//	race.go                 whether the race detector watches
//
// The kit starts no node inside the test's process, because the tests of the node's parts import it. Package gregor does that.
package kit
