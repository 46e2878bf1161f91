// Package ecosystem runs Flink, Spark, Debezium and Spring Kafka against three nodes, and checks
// that each record arrives exactly as often as it should. Each test is a job of the soak:
//
//	make soak ONLY=ecosystem
//
// The tests need JDK 25 and Maven, and download the rest. All servers listen on loopback only.
package ecosystem
