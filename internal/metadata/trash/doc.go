// Package trash has the requests that list, restore and remove deleted topics, for clients and for the nodes that serve them
// (docs/decisions/0041).
//
// They are tagged fields of DescribeCluster, CreateTopics and DeleteTopics. The rest of each change is invalid, so a node that does not
// know the field refuses it.
//
//	message.go  the tagged fields
//	list.go     what a broker says about the trash
//	dirs.go     which log directory has a copy
//	client.go   the calls of a client
//	leaders.go  the wait after a restore
package trash
