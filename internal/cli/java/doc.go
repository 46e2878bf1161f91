// Package java reads and prints values as Java does, for tools whose output is compared with that of Kafka's.
//
//	datetime.go  java.text.SimpleDateFormat; duration.go: java.time.Duration
//	float.go     Float and Double as text
//	text.go      bytes that are no UTF-8
package java
