// Package clientconfig interprets the security settings in the properties of a Kafka client. The
// tools use it, and so does a broker that is a client of another cluster.
//
// The caller must first resolve references to config providers, and add Java's options
// ([config.AddJava]). It must call [CheckProtection] before it connects.
package clientconfig
