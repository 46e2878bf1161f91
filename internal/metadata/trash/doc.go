// Package trash defines the requests that list, restore and purge deleted topics
// (docs/decisions/0041). Clients call [List], [Restore] and [Empty]; the other functions mostly
// serve the nodes that answer.
//
// The requests are tagged fields of DescribeCluster, CreateTopics and DeleteTopics. The standard
// fields of a restore or a purge are deliberately invalid, so a node that ignores the tagged field
// refuses the request instead of creating or deleting a topic.
package trash
