// Package pages has what each page of the console shows, and what each action does.
//
// A page changes nothing. For its live sections it is made again every second. An action is a POST to the address of its page,
// which is shown again with the reason if the action is refused.
//
// Where things are:
//
//	routes.go         the table of all pages and actions
//	request.go        what the user has sent, and errors for the user
//	overview.go       the first page
//	picture.go        its picture of the busiest topics
//	findings.go       the doctor's findings, and what each means
//	topics.go         all topics; creating one
//	topic.go          the partitions of a topic; growing and deleting it
//	trash.go          deleted topics; restoring one
//	partitions.go     the partitions that a warning means
//	settings.go       settings of topics, brokers and groups
//	meanings.go       what they mean, from meanings.txt
//	records.go        reading records from a place on
//	search.go         decoding and matching them, and their rows
//	tail.go           the newest records, live
//	record.go         one record
//	produce.go        writing one
//	deletion.go       deleting records
//	groups.go         groups, members and lag
//	reset.go          offset resets
//	previews.go       the offsets that a reset or a deletion has shown
//	registry.go       what the pages about schemas share
//	subjects.go       all subjects, and those of a topic
//	subject.go        a schema, its versions, references and referrers
//	differences.go    between two versions
//	register.go       checking, registering and deleting schemas
//	brokers.go        brokers and disks
//	reassignments.go  moving replicas and leaders
//	balance.go        a plan for an even cluster, or for a replication factor
//	decommission.go   the steps that take a node or a disk out
//	plans.go          what both show of a plan
//	runs.go           starting, watching and cancelling either
//	controllers.go    the quorum, or ZooKeeper
//	transactions.go   transactions
//	users.go          SCRAM users
//	acls.go           ACLs
//	access.go         what a user may do, and why
//	quotas.go         quotas
package pages
