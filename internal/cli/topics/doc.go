// Package topics implements kafka-topics, kafka-get-offsets and kafka-delete-records.
package topics
