// Package metadata has the records of the metadata log, the immutable Image of the cluster that they lead to, and the
// Delta between two images.
//
// The program in gen generates the record types from records.txt. An Image never changes. Callers can keep it as long
// as they want, but must not change the slices and maps that they get from it.
//
// Files:
//
//	record.go, json.go                       encoding of records
//	records.txt, records_gen.go, gen/        the record types, and the program that generates them
//	image.go, broker.go, topic.go, quota.go  the image
//	announced.go                             what a registration says about the settings of its node
//	tree.go, tree_node.go                    its immutable maps
//	indexes.go                               what it counts and finds without a search
//	delta.go, apply.go, between.go           the changes from one image to the next
//	departure.go                             what is known about the replicas outside the ISR
//	deleted.go, history.go                   what an image remembers of deleted topics, and of the elections of a partition
//	trash.go, trash_records.go               deleted topics that can still be restored
//	trash_nodes.go                           what the nodes say about the trash
//	comeback.go                              what a topic remembers of its time in the trash
//	comeback_transactions.go                 the transactions that were open at a deletion
//	doubts.go                                since when a partition has missed no marker
//	floor.go                                 numbers that must not repeat after a loss of metadata
//	snapshot.go                              an image as a list of records
//	versions.go, releases.go                 feature levels, and the releases of Kafka that have them
//	uuid.go, validname.go                    Kafka's ids, valid topic names
//	schema_validation.go                     the settings of a topic whose records must name a registered schema
//	schema_ids.go                            the highest ids that the schema registry has given
//	restore.go                               the setting of a topic that is being restored
package metadata

//go:generate go run ./gen -facts records.txt -out records_gen.go
