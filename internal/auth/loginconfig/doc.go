// Package loginconfig finds the JAAS login modules of a broker, a tool or ZooKeeper in the same
// places as Java does. Package sasl parses their syntax. Modules and options that would need a
// foreign Java class are refused, because ignoring them would check less than the operator expects.
//
// The functions take the properties of the process, including Java's options (see config.AddJava).
// Errors never contain the value of an option, which may be a password.
package loginconfig
