// Package loginconfig finds the login modules (JAAS) of a broker, a tool or ZooKeeper, where Java finds them. Package sasl knows their
// syntax.
//
// Its functions take the properties of the process, with Java's options in them (see config.AddJava). No error has the value of an
// option.
//
//	files.go    which files there are, and their sections
//	expand.go   ${name} in them
//	modules.go  which modules and options are accepted
package loginconfig
