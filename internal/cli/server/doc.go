// Package server has the commands that run a broker or a ZooKeeper server in this process, and those that end one.
//
//	start_options.go  the options of kafka-server-start
//	start.go          kafka-server-start
//	log.go            the format and the file of a server's log
//	container.go      gregor container
//	stop.go           kafka-server-stop, and what zookeeper-server-stop shares with it
//	running.go        which processes of this machine are servers
//	zookeeper.go      zookeeper-server-start, zookeeper-server-stop
package server
