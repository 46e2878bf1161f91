// Package process starts, finds and stops processes on this machine.
//
// A [Child] does not outlive its parent: it exits when the pipe on its standard input closes, which
// also happens if the parent is killed. [StartDaemon] instead starts a detached server with a
// rotating log file. Inside a server, [Service] reports readiness to StartDaemon or to systemd. The
// stop commands use [List] and [Signal].
package process
