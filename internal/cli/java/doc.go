// Package java parses and formats numbers and text as Java does, so that the tools accept the same
// input and print the same output as Kafka's.
package java
