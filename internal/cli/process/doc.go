// Package process starts and finds processes of this machine.
//
//	child*.go    a process that ends with the one that started it
//	daemon*.go   a server in the background
//	logfile*.go  its file, and when that is rotated
//	service.go   this process as a server: what it reports to systemd
//	running*.go  the processes of this machine
//	signal*.go   how they are asked to stop
package process
