// Package server implements the commands that run a broker or a ZooKeeper server in this process
// (kafka-server-start, gregor container and zookeeper-server-start), and the commands that stop
// them.
//
// There are no pid files. The stop commands recognize servers by their command lines, and by
// default stop only servers that run the same executable.
package server
