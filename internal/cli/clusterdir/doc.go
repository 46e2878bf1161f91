// Package clusterdir is the description of a cluster that gregor up and gregor secure share: a directory with one properties file for
// each node. Nothing else is stored, so what an operator writes into the files is part of the description, and a node starts from its
// file alone. Changes stay in memory until the caller saves them.
//
//	cluster.go    the nodes of a directory, and the settings that follow from their number
//	node.go       the file of one node
//	listeners.go  the addresses in it
//	relocate.go   its paths, after the directory was copied or renamed; start.go: when a start corrects them
//	original.go   when a copy must neither leave nor share the data of its original
//	add.go        the settings of one more broker; model.go: from which broker it gets them
//	files.go      how files are written
package clusterdir
